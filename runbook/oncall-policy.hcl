# For on-call engineers: the permissions that the procedures of this runbook need.
path "secret/*" { capabilities = ["create", "read", "update", "delete", "list"] }
path "sys/storage/raft/*" { capabilities = ["create", "read", "update", "sudo"] }
path "sys/version-history" { capabilities = ["list"] }
path "sys/namespaces" { capabilities = ["list"] }
path "sys/step-down" { capabilities = ["update", "sudo"] }
path "sys/rotate" { capabilities = ["update", "sudo"] }
path "sys/rotate/*" { capabilities = ["create", "read", "update", "delete", "sudo"] }
path "sys/rekey/*" { capabilities = ["create", "read", "update", "delete", "sudo"] }
path "sys/rekey-recovery-key/*" { capabilities = ["create", "read", "update", "delete", "sudo"] }
path "sys/metrics" { capabilities = ["read"] }
path "sys/quotas/rate-limit/*" { capabilities = ["read", "list", "delete"] }
path "sys/key-status" { capabilities = ["read"] }
path "auth/token/create" { capabilities = ["update"] }
path "sys/leases/revoke-force/*" { capabilities = ["update", "sudo"] }
path "database/config/*" { capabilities = ["update"] }
path "sys/audit-hash/*" { capabilities = ["update"] }
path "auth/token/accessors" { capabilities = ["list", "sudo"] }
path "auth/token/revoke-accessor" { capabilities = ["update"] }
path "auth/+/role/+/secret-id" { capabilities = ["list"] }
path "auth/+/role/+/secret-id-accessor/destroy" { capabilities = ["update"] }
path "sys/locked-users" { capabilities = ["read"] }
path "sys/locked-users/auth_approle_*" { capabilities = ["update"] }
path "pki/certs" { capabilities = ["list"] }
path "pki/revoke" { capabilities = ["update"] }
# For repair-logins in Kubernetes. Who can rename an alias can log in as its entity: audit these writes.
path "sys/auth" { capabilities = ["read"] }
path "identity/entity-alias/id/*" {
  capabilities       = ["read", "list", "update", "delete"]
  allowed_parameters = { name = [], list = [] }
}
path "auth/+/config" {
  capabilities = ["read", "update"]
  allowed_parameters = {
    kubernetes_host                   = ["https://kubernetes.default.svc"]
    issuer                            = []
    disable_iss_validation            = []
    use_annotations_as_alias_metadata = []
  }
}
path "auth/kubernetes/role/backup" {
  capabilities       = ["update"]
  allowed_parameters = { bound_service_account_namespaces = [] }
}
