about: The only copy of the backup is on the leader's disk.
runs:
  - name: each-leader
    command: run runbook:backup
    result: failed
    fails-with: [{ check: only-on-node }]
    only: true
    prints: [does not survive the loss of that node, "vault-1:/var/backups", "vault-3:/var/backups"]
