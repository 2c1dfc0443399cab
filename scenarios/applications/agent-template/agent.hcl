# Since Vault 1.17, the agent logs in again when a template gets a 403.
auto_auth {
  method "approle" {
    max_backoff = "5s" # by default, the wait between logins grows to 5 min
    config = {
      role_id_file_path   = "role-id"
      secret_id_file_path = "secret-id"
    }
  }
}

template_config {
  static_secret_render_interval = "3s"
}

template {
  contents             = "{{ with secret (env \"DRILL_CLOCK\") }}{{ .Data.data.now }}{{ end }}"
  destination          = "now"
  error_on_missing_key = true
}
