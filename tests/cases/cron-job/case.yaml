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
  - name: weekdays
    title: the names recur after a week, and the retention is a month
    edits:
      - [backup.yaml, "date +%s", "date -u +%a"]
      - [vault-drill.yaml, "every: 20min", "every: 20min, retention: 30d"]
    command: run runbook:backup --on kubernetes --product vault
    result: failed
    only: true
    fails-with: [{ check: file-names }]
    prints: [after 7 days]
  - command: run runbook:backup --dry-run
    result: refused
    prints: [A target with kubernetes has it]
