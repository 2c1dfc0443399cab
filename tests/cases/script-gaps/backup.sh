#!/bin/bash
set -euo pipefail
[ -f .env ] || { echo "Please create .env first." >&2; exit 1; }
# shellcheck source=/dev/null
. ./.env
vault operator raft snapshot save /tmp/now.snap
aws s3 cp /tmp/now.snap "s3://$BUCKET/$(date +%s).snap"
