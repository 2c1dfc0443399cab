#!/bin/bash
# open-backup.sh FILE [COMMAND...]: restores a snapshot into a temporary server, and runs the command there.
set -euo pipefail
work=$(mktemp -d)
mkdir -p /var/log/vault
cat > "$work/vault.hcl" <<END
disable_mlock = true
api_addr = "http://127.0.0.1:8300"
cluster_addr = "http://127.0.0.1:8301"
storage "raft" { path = "$work", performance_multiplier = 1 }
listener "tcp" { address = "127.0.0.1:8300", tls_disable = true }
seal "awskms" { region = "us-east-1", kms_key_id = "alias/vault-unseal" }
END
vault server -config "$work/vault.hcl" > "$work/log" 2>&1 &
trap 'kill $!; wait; rm -r "$work"' EXIT
export VAULT_ADDR=http://127.0.0.1:8300
retry() { for _ in {1..20}; do "$@" > /dev/null 2>&1 && return; sleep 1; done; "$@"; }
retry curl -sS $VAULT_ADDR/v1/sys/seal-status
token=$(vault operator init -format=json | jq -r .root_token)
retry curl -fsS $VAULT_ADDR/v1/sys/health
VAULT_TOKEN=$token vault operator raft snapshot restore -force "$1"
retry vault kv list secret
"${@:2}"
