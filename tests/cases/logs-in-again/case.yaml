about: A Node service on the host logs in again after a restore.
setup: cp -r "$CHECKOUT"/scenarios/applications/* . && cp node-vault/service.js shop.js
runs:
  - command: run full-restore
    result: passed
    prints: ["✓ RTO of shop, started after the backup"]
