about: The only copy of the backup is on the leader's disk.
runs:
  - command: run runbook:backup
    result: passed
    prints: [does not survive the loss of that node]
