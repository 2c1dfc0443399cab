#!/bin/bash
set -euo pipefail
vault policy write b backup.hcl
vault token create -field=token -orphan -policy=b -ttl=720h > /etc/backup-token
