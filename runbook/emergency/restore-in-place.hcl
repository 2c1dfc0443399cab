# A restore brings back the policies and tokens of the snapshot.
path "sys/storage/raft/snapshot" { capabilities = ["update"] }
path "auth/token/create" { capabilities = ["update"] }
