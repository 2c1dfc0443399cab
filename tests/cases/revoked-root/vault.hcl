disable_mlock = true
api_addr      = "https://vault-1.acme.internal:8200"
cluster_addr  = "https://vault-1.acme.internal:8201"
listener "tcp" {
  address       = "0.0.0.0:8200"
  tls_cert_file = "/opt/vault/tls/vault.crt"
  tls_key_file  = "/opt/vault/tls/vault.key"
}
storage "raft" {
  path = "/opt/vault/data"
  retry_join { leader_api_addr = "https://vault-1.acme.internal:8200" }
  retry_join { leader_api_addr = "https://vault-2.acme.internal:8200" }
  retry_join { leader_api_addr = "https://vault-3.acme.internal:8200" }
}
seal "awskms" { kms_key_id = "alias/acme-unseal" }
