#!/bin/bash
# Checks the sums of the newest backup, and that its KMS key is enabled.
set -euo pipefail
cd "$(mktemp -d)"
newest=$(aws s3 ls s3://example-vault-backups/ | awk '{ print $4 }' | sort | tail -n 1)
aws s3 cp "s3://example-vault-backups/$newest" - | tar -xz
sha256sum --check SHA256SUMS
aws kms describe-key --key-id alias/vault-unseal --query KeyMetadata.KeyState | grep Enabled
