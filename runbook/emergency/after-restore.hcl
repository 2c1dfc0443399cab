# The audit hash confirms a guessed password from the audit log, and an unlock allows further guesses.
path "sys/audit-hash/*" { capabilities = ["update"] }
path "auth/token/accessors" { capabilities = ["list", "sudo"] }
path "auth/token/revoke-accessor" { capabilities = ["update"] }
path "auth/+/role/+/secret-id" { capabilities = ["list"] }
path "auth/+/role/+/secret-id-accessor/destroy" { capabilities = ["update"] }
path "sys/locked-users" { capabilities = ["read"] }
path "sys/locked-users/auth_approle_*" { capabilities = ["update"] }
path "pki/certs" { capabilities = ["list"] }
path "pki/revoke" { capabilities = ["update"] }
path "sys/policies/acl/emergency-after-restore" { capabilities = ["delete"] }
