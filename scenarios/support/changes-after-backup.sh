# What changes after a backup, and how it is checked: see changes-after-backup.ts.
# shellcheck disable=SC1090,SC2046,SC2086,SC2155 # No name or ID has a space.
# shellcheck disable=SC2154 # start.sh and the caller set these variables.
# shellcheck disable=SC2317 # wait_for calls the inner functions.
. ~/.bashrc; . ~/runbook/start.sh changes no-lock
VAULT_ADDR=${public_address/$public_name/$balancer}
sql() { psql "$db" -AXqt -v ON_ERROR_STOP=1 <<< "$1"; }
wait_for() {
  local end=$((SECONDS + $1))
  until "${@:2}"; do ((SECONDS < end)) && sleep 0.2 || return; done
}
wrong() { echo "$*"; exit 1; }
# Use curl, which takes 0.01 s of CPU time for each call. The Vault CLI takes 0.2 s.
ask() { curl -s ${VAULT_CACERT:+--cacert "$VAULT_CACERT"} -H "X-Vault-Token: $VAULT_TOKEN" "$VAULT_ADDR/v1/$1" "${@:2}"; }
call() {
  local response
  response=$(ask "$@" -m 20 --retry 5 --retry-all-errors) && echo "$response" && [[ $response != '{"errors"'* ]]
}
# Works like 'vault write'. Usage: write transit/keys/a type=aes256-gcm96
write() {
  local path=$1; shift
  call $path -d "$(jq -n '$ARGS.positional | map(capture("(?<key>.+?)=(?<value>.*)"; "s")) | from_entries' --args -- "$@")"
}
# Prints the HTTP status that a token gets. Usage: status $token secret/data/x
status() {
  local VAULT_TOKEN=$1; shift
  ask "$@" -m 5 --retry 2 --retry-delay 1 --retry-all-errors -o /dev/null -w '%{http_code}\n' | tail -n 1 || true
}

renew_logins() { for id in $(jq -r .lease_id logins); do write sys/leases/renew lease_id=$id increment=$1 drill-clients=yes; done; }

app_role() {
  call sys/auth | grep approle/ || write sys/auth/approle type=approle
  write auth/approle/role/$1 $2 token_max_ttl=24h && write auth/approle/role/$1/role-id role_id=$1
}
new_secret_id() { write auth/approle/role/$1/secret-id | jq .data; }
# Applications also send requests while a procedure runs. Vault ignores the parameter drill-clients,
# but logs it, so that the drill does not attribute such a request to the procedure.
log_in() { write auth/approle/login role_id=$1 secret_id=$(jq -r .secret_id $2) drill-clients=yes; }
token_of() { log_in $1 $2 | jq -r .auth.client_token; }

# Simulates an application that renews its token at half its TTL, and logs in again on a 403.
application() {
  local token=$(token_of application secret-id) last=$SECONDS renewal=$((SECONDS + $1 * 3))
  while sleep 1; do
    echo $(status $token auth/token/lookup-self) $((SECONDS - last))
    last=$SECONDS
    ((SECONDS > renewal)) || continue
    renewal=$((SECONDS + 15))
    [ $(status $token auth/token/renew-self -d '{ "drill-clients": "yes" }') != 403 ] || token=$(token_of application secret-id) || true
  done
}

put_secret() { call secret/data/$1 -d '{ "data": { "api_key": "'$2'" } }'; }
# --- the changes that take several commands ---

# $1: the TTL of the leases, in seconds.
set_up_database_logins() {
  write database/roles/app db_name=app default_ttl="$1"s max_ttl=24h \
    creation_statements="CREATE ROLE \"{{name}}\" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'"
  for _ in {1..10}; do call database/creds/app; done > logins
  call database/creds/app > ended
  rm -f stop stopped
  { while sleep 5 && [ ! -e stop ]; do renew_logins $1; done; touch stopped; } > /dev/null 2>&1 &
}

renew_logins_for_an_hour() {
  # Killing the loop would leave a renewal in flight, which shortens its lease again.
  touch stop
  wait_for 60 test -e stopped
  renew_logins 3600
  describe_users > users
}

check_database_logins() {
  is_deleted() { [ -z "$(sql "SELECT 1 FROM pg_roles WHERE rolname = '$(jq -r .data.username ended)'")" ]; }
  wait_for 20 is_deleted || wrong Vault revokes no credential, so this scenario shows nothing
  working=$(jq -r '.data | .username + ":" + .password' logins |
    xargs -P 10 -I {} psql postgresql://{}@localhost/app -Atc 'SELECT 1' | grep -c '^1$' || true)
  [ $working = 10 ] || wrong $((10 - working)) are deleted
  [ "$(describe_users)" = "$(cat users)" ] || wrong their expiry has changed
}

describe_users() {
  sql "SELECT rolname, rolvaliduntil FROM pg_roles WHERE rolname IN ($(jq -rs 'map(.data.username | @sh) | join(",")' logins)) ORDER BY 1"
}

start_applications() {
  app_role application token_ttl=30s
  new_secret_id application > secret-id
  for i in {1..5}; do application $i > statuses.$i 2> /dev/null & done
}

check_applications() {
  all_served() { [ "$(tail -qn 1 statuses.* | cut -d ' ' -f 1 | sort -u)" = 200 ]; }
  wait_for 60 all_served || wrong they are refused
  seconds=$(awk '/^403/ { sum[FILENAME] += $2 } END { for (file in sum) print sum[file] }' statuses.* | sort -nr)
  [ -z "$seconds" ] ||
    wrong $(wc -l <<< "$seconds") were refused, for up to $(head -n 1 <<< "$seconds") s, until they logged in
}

set_up_secret_ids() {
  app_role job token_ttl=1h
  for name in a b; do new_secret_id job > secret-id.$name; done
}

set_up_pki() {
  write sys/mounts/pki type=pki && write sys/mounts/pki/tune audit_non_hmac_response_keys=certificate
  authority=root # not an intermediate one
  write pki/$authority/generate/internal common_name=drill ttl=700h
  write pki/roles/app allow_any_name=true ttl=1h
  for name in a b; do write pki/issue/app common_name=app > old.$name; done
}

issue_and_revoke() {
  for name in a b; do write pki/issue/app common_name=app > new.$name; done
  write pki/revoke serial_number=$(jq -r .data.serial_number new.$it)
}
