#!/bin/bash
# Writes a secret every 5 s, as a client does, and reports each acknowledged write.
# Run it with systemd on a host that is not a node. The policy of its token:
#   path "secret/data/canary" { capabilities = ["create", "update"] }
# shellcheck disable=SC2154 # lib/database.sh sets $orphaned.
# shellcheck source=lib.sh
. ~/runbook/lib.sh
VAULT_TOKEN=$(cat /etc/vault.d/canary-token) || exit
VAULT_ADDR=$(url_of "$balancer")
export VAULT_ADDR VAULT_TOKEN
while true; do
  timeout 5 vault write secret/data/canary - <<< '{ "data": {} }' > /dev/null && report_success canary
  [ -z "$db" ] || sql "SELECT 'vault_orphaned_credentials ' || count(*) FROM pg_stat_activity JOIN pg_roles ON rolname = usename WHERE $orphaned" |
    curl -sf -m 5 --data-binary @- "$gateway/metrics/job/vault-credentials"
  sleep 5
done
