# This agent notices a lost token only at the next renewal: after about 44 min with a 1 h TTL.
auto_auth {
  method "approle" {
    max_backoff = "5s" # by default, the wait between logins grows to 5 min
    config = {
      role_id_file_path   = "role-id"
      secret_id_file_path = "secret-id"
    }
  }

  sink "file" {
    config = { path = "token" }
  }
}
