# The standing policy of on-call engineers. It cannot raise its own rights.
# Permissions that could are in emergency/, and are granted for one procedure: see README.md.

# Keep credentials for Vault itself, and for its hosts, in another mount.
path "secret/data/*" { capabilities = ["create", "read", "update", "delete"] }
path "secret/metadata/*" { capabilities = ["create", "read", "update", "list", "delete"] }
path "secret/undelete/*" { capabilities = ["update"] }

# A snapshot is encrypted. Restoring one would bring back old policies and tokens.
path "sys/storage/raft/snapshot" { capabilities = ["read"] }
path "sys/storage/raft/configuration" { capabilities = ["read"] }
path "sys/storage/raft/autopilot/state" { capabilities = ["read"] }
path "sys/storage/raft/autopilot/configuration" { capabilities = ["read"] }
path "sys/storage/raft/remove-peer" { capabilities = ["update"] }
path "sys/step-down" { capabilities = ["update", "sudo"] }
path "sys/version-history" { capabilities = ["list"] }
path "sys/namespaces" { capabilities = ["list"] }
path "sys/mounts" { capabilities = ["read"] }
path "sys/auth" { capabilities = ["read"] }
path "sys/leases/lookup/*" { capabilities = ["list", "sudo"] }
path "sys/metrics" { capabilities = ["read"] }
path "sys/quotas/rate-limit/*" { capabilities = ["read", "list", "delete"] }
path "sys/key-status" { capabilities = ["read"] }
path "sys/rotate" { capabilities = ["update", "sudo"] }
path "sys/rotate/keyring" { capabilities = ["update", "sudo"] }

# These paths only accept key shares, and yield nothing without a quorum of them. Vault 1 requires no token for them.
path "sys/generate-root/*" { capabilities = ["read", "update", "delete", "sudo"] }
path "sys/generate-root-token/*" { capabilities = ["read", "update", "delete", "sudo"] }

# Repeat the following paths for each database mount. Vault returns no password field, but it returns
# a password that is written into a connection string, so use {{password}} there.
path "database/roles/*" { capabilities = ["read"] }
path "sys/leases/revoke-force/database/creds/*" { capabilities = ["update", "sudo"] }
# With any other parameter, Vault could be made to send its database password to another host.
path "database/config/*" {
  capabilities       = ["read", "list", "update"]
  allowed_parameters = { password = [], list = [] }
}
