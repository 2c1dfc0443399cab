#!/bin/bash
set -eu
vault operator raft snapshot save /tmp/now.snap
curl -sSf --aws-sigv4 aws:amz:us-east-1:s3 --user backup:test -T /tmp/now.snap \
  "https://minio.acme.example:9000/acme-snapshots/$(date +%s).snap"
