ui = true
api_addr     = "https://vault-1:8200"
cluster_addr = "https://vault-1:8201"
listener "tcp" {
  address           = "0.0.0.0:8200"
  tls_cert_file     = "/etc/vault.d/tls/server.pem"
  tls_key_file      = "/etc/vault.d/tls/server.pem"
  http_read_timeout = "1h"
}
storage "raft" {
  path    = "/opt/vault/data"
  node_id = "vault-1"
  performance_multiplier       = 1
  autopilot_reconcile_interval = "1s"
  autopilot_update_interval    = "1s"
}

