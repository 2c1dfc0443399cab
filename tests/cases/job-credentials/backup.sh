#!/bin/bash
set -euo pipefail
VAULT_TOKEN=$(cat /etc/backup-token)
export VAULT_TOKEN
vault token renew > /dev/null
vault operator raft snapshot save /var/tmp/v.snap
aws s3 cp --only-show-errors /var/tmp/v.snap "s3://acme-snapshots/vault-$(date -u +%Y%m%d-%H%M%S).snap"
