# Since Vault 1.17, the proxy logs in again when a request gets a 403.
auto_auth {
  method "approle" {
    max_backoff = "5s" # by default, the wait between logins grows to 5 min
    config = {
      role_id_file_path   = "role-id"
      secret_id_file_path = "secret-id"
    }
  }
}

api_proxy {
  use_auto_auth_token = true
}

listener "tcp" {
  address     = "127.0.0.1:8100"
  tls_disable = true
}
