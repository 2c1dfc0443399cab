#!/bin/bash
# open-backup.sh FILE [COMMAND...]: restores a snapshot into a temporary server, and runs the command there.
# The server can reach only the KMS. Otherwise it would revoke the credentials of expired leases.
# Run it on a host without a Vault server. It needs Python, nftables, sudo, and ssh to the leader.
# Always run it as the same user. After a region failover, change the nodes and the region below.
set -euo pipefail

# The settings of bin/temporary-server, which copies the seal stanza from the leader.
export nodes='vault-node-1 vault-node-2 vault-node-3' scheme=https port=8200 slow=1 \
  seal_type=awskms region=us-east-1 server_config=/etc/vault.d/vault.hcl audit_log=/var/log/vault/audit.log

scripts=$(dirname "$(realpath "$0")") snapshot=$(realpath "$1") work=$(mktemp -d)
export VAULT_ADDR=http://127.0.0.1:8300

retry() {
  for _ in {1..60}; do
    if "$@" > /dev/null 2>&1; then return; fi
    sleep 1
  done
  "$@" >&2
}
responds() { curl -sS "$VAULT_ADDR/v1/sys/seal-status"; }
# In a drill, a process deletes the firewall's table after the server, and the next run needs that.
has_ended() { ! responds && ! grep -qsa 'delete.table.inet.vault_temporary_[0-9]' /proc/[0-9]*/cmdline; }
is_leader() { curl -fsS "$VAULT_ADDR/v1/sys/health"; }
# The restore returns early. The data is loaded when the server refuses its own first token.
is_loaded() { [[ $(VAULT_TOKEN=$token vault token lookup 2>&1) = *'Code: 403'* ]] && is_leader; }

# The server ends when its configuration is deleted.
trap 'rm -f "$work/temporary/server.hcl"; retry has_ended; rm -r "$work"' EXIT
mkdir "$work/temporary"
(cd "$work" && "$scripts/bin/temporary-server" $$ >&2)
retry responds
token=$(vault operator init -recovery-shares=1 -recovery-threshold=1 -format=json | jq -r .root_token)
retry is_leader
VAULT_TOKEN=$token vault operator raft snapshot restore "$snapshot" >&2
retry is_loaded
"${@:2}"
