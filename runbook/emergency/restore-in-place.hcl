# A restore brings back the policies, tokens and consents of the snapshot.
path "sys/storage/raft/snapshot" { capabilities = ["update"] }
path "auth/token/create" { capabilities = ["update"] }
