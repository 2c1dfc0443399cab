# only: awskms
# Whoever starts a rekey chooses who receives the new key shares.
path "sys/rotate/*" { capabilities = ["create", "read", "update", "delete", "sudo"] }
path "sys/rekey/*" { capabilities = ["create", "read", "update", "delete", "sudo"] }
path "sys/rekey-recovery-key/*" { capabilities = ["create", "read", "update", "delete", "sudo"] }
path "sys/policies/acl/emergency-rotate-kms-key" { capabilities = ["delete"] }
