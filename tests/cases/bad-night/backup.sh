#!/bin/bash
# Always the same file name, and curl without --fail.
vault token renew > /dev/null
mkdir -p /srv/backups
curl -s -H "X-Vault-Token: $VAULT_TOKEN" "$VAULT_ADDR/v1/sys/storage/raft/snapshot" -o /srv/backups/latest.snap
