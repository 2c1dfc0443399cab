# For the backup job. A snapshot is encrypted, so this token alone gives access to no secret.
path "sys/storage/raft/snapshot" { capabilities = ["read"] }
