api_addr      = "https://vault-1:8200"
cluster_addr  = "https://vault-1:8201"
disable_mlock = true
listener "tcp" {
  address       = "0.0.0.0:8200"
  tls_cert_file = "/opt/vault/tls/node.crt"
  tls_key_file  = "/opt/vault/tls/node.key"
}
storage "raft" {
  path    = "/opt/vault/data"
  node_id = "a"
  performance_multiplier = 1
  retry_join {
    auto_join      = "provider=gce tag_value=secrets" # finds IP addresses, and no server name is set
    leader_ca_cert = "/opt/vault/tls/ca.crt"          # a path, where the server expects PEM text
  }
  autopilot { cleanup_dead_servers = true }
}
seal "gcpckms" {
  project    = "example"
  region     = "global"
  key_ring   = "ring"
  crypto_key = "unseal"
}
