about: A copy of the built-in runbook works at a site with its own region, keys and backup prefix.
setup: vault-drill init --runbook
runs:
  - name: restore
    command: run full-restore
    result: passed
    prints: ["s3://acme-backups/raft/vault-snapshot-"]
