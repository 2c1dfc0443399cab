#!/bin/bash
set -euo pipefail
VAULT_TOKEN=$(cat /etc/vault.d/backup-token) vault token renew > /dev/null
gpg --batch --symmetric --passphrase-file /etc/backup-passphrase < <(
  curl -fsS --cacert "$VAULT_CACERT" -H "X-Vault-Token: $(cat /etc/vault.d/backup-token)" "$VAULT_ADDR/v1/sys/storage/raft/snapshot"
) | aws s3 cp - "s3://example-vault-backups/vault-$(date +%Y%m%d-%H%M%S).snap.gpg"
