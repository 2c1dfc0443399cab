disable_mlock = true
api_addr      = "https://vault-1:8200"
cluster_addr  = "https://vault-1:8201"

# Without a node_id, each server generates a UUID.
storage "raft" {
  path                   = "/opt/vault/data"
  performance_multiplier = 1
}

listener "tcp" {
  address       = "0.0.0.0:8200"
  tls_cert_file = "/etc/vault.d/tls/cert.pem"
  tls_key_file  = "/etc/vault.d/tls/key.pem"
}

seal "awskms" {
  region     = "eu-west-1"
  kms_key_id = "alias/acme-unseal"
}
