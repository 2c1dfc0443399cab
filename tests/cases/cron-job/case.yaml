about: The team's own CronJob is the backup procedure.
runs:
  - name: correct
    command: run runbook:backup --on kubernetes --product vault
    result: passed
  - name: wrong-bucket
    edits: [[backup.yaml, example-vault-backups, example-backups]]
    command: run runbook:backup --on kubernetes --product vault
    result: failed
    prints: [NoSuchBucket]
  - command: run runbook:backup --dry-run
    result: refused
    prints: [A target with kubernetes has it]
