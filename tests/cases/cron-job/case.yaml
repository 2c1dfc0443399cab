about: The team's own CronJob is the backup procedure.
runs:
  - name: correct
    command: run runbook:backup --on kubernetes --product vault
    result: passed
  - name: deleted-at-once
    title: Kubernetes deletes the Job as soon as it has completed
    edits: [[backup.yaml, "      template:", "      ttlSecondsAfterFinished: 0\n      template:"]]
    command: run runbook:backup --on kubernetes --product vault
    result: passed
  - command: run runbook:backup --dry-run
    result: refused
    prints: [A target with kubernetes has it]
