# only: kubernetes
# Whoever can rename an alias can log in as its entity, even as an administrator.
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
path "sys/policies/acl/emergency-repair-logins" { capabilities = ["delete"] }
