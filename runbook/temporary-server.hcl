# A server on the operator's host that opens a backup. bin/temporary-server adds the seal.
disable_mlock                 = true
enable_unauthenticated_access = ["generate-root"]
api_addr                      = "http://127.0.0.1:8300"
cluster_addr                  = "http://127.0.0.1:8301"

storage "raft" {
  path    = "temporary"
  node_id = "temporary"
}

listener "tcp" {
  address                                  = "127.0.0.1:8300"
  tls_disable                              = true
  http_read_timeout                        = "1h"
  disable_unauthed_generate_root_endpoints = false
}
