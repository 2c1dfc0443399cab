# Restores a backup into a temporary server on this host, for verify-backup and audit-key-custody.
# Nobody attends these jobs, so they use the escrow copy of the key shares in Secrets Manager.

list_generations() {
  aws secretsmanager list-secret-version-ids --secret-id vault-recovery-keys --query 'Versions[].VersionStages[]' --output text |
    tr '\t' '\n' | grep '^generation-' | sort -rV
}

read_shares() {
  aws secretsmanager get-secret-value --secret-id vault-recovery-keys --version-stage "$1" --query SecretString --output text |
    jq -r '.shares[:.threshold // 3][]'
}

# Sends each key share of the standard input to a path. No share appears in the process list.
send_shares() {
  while read -r share; do printf %s "$share" | vault write -format=json "$@" key=- || return; done
}

# Usage: open_backup KEY. Afterwards, VAULT_ADDR is the temporary server.
open_backup() {
  close_backup
  aws s3 cp --only-show-errors "s3://$bucket/$1" download
  if [[ $1 = *.gpg ]]; then gpg --batch --output backup.snap --decrypt download; else ln download backup.snap; fi
  check backup "$1" > verified

  # The backup has the audit device of the nodes. A server that cannot write its audit log seals itself.
  [ -w "${audit_log%/*}" ] || sudo install -d -o "$(id -un)" "${audit_log%/*}"
  check is temporary unreachable
  mkdir temporary
  check temporary-config > temporary/server.hcl
  env -u VAULT_ADDR -u VAULT_CACERT -u VAULT_TOKEN vault server -config=temporary/server.hcl > server.log 2>&1 &
  echo $! > temporary/pid
  export VAULT_ADDR=http://127.0.0.1:8300 VAULT_CLIENT_TIMEOUT=1h
  check wait uninitialized temporary --seconds 30
  check may-restore temporary
#{% if shamir %}
  vault operator init -key-shares="$(jq .secret_shares verified)" -key-threshold="$(jq .secret_threshold verified)" -format=json > temporary/init.json
  jq -r '.unseal_keys_b64[:.unseal_threshold][]' temporary/init.json | send_shares sys/unseal > /dev/null
  check wait leader temporary
  VAULT_TOKEN=$(jq -r .root_token temporary/init.json) vault operator raft snapshot restore -force backup.snap
  check wait sealed temporary
  for generation in $(list_generations); do
    if check needs-share temporary; then read_shares "$generation" | send_shares sys/unseal > /dev/null || continue; fi
  done
#{% else %}
  vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json > temporary/init.json
  check wait leader temporary
  VAULT_TOKEN=$(jq -r .root_token temporary/init.json) vault operator raft snapshot restore backup.snap
#{% endif %}
  check restored temporary temporary/init.json
}

# The server contains every secret, so each job calls this when it ends.
close_backup() {
  if [ -e temporary/pid ] && grep -qs temporary/server.hcl "/proc/$(cat temporary/pid)/cmdline"; then
    kill -9 "$(cat temporary/pid)"
    check wait unreachable temporary > /dev/null 2>&1
  fi
  rm -rf temporary download backup.snap verified
}
