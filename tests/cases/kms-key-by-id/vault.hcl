disable_mlock = true
api_addr      = "http://vault-1:8200"
cluster_addr  = "https://vault-1:8201"

listener "tcp" {
  address     = "0.0.0.0:8200"
  tls_disable = true
}

storage "raft" {
  path = "/opt/vault/data"
}

seal "awskms" {
  kms_key_id = "arn:aws:kms:us-east-1:123456789012:key/19ec80b0-dfdd-4d97-8164-c6e1a2b3c4d5"
}
