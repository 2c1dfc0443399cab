#!/bin/bash
set -euo pipefail
VAULT_TOKEN=$(vault login -token-only -method=aws role=backup)
export VAULT_TOKEN
vault operator raft snapshot save /tmp/now.snap
aws s3 cp /tmp/now.snap "s3://acme-backups/raft/$(date +%s).snap"
