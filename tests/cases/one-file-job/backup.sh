#!/bin/bash
set -euo pipefail
vault token renew > /dev/null
file=/tmp/latest.snap
vault operator raft snapshot save "$file"
gzip "$file"
aws s3 cp "$file.gz" s3://acme-backups/
rm "$file.gz"
