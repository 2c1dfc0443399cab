about: A team's own verification script is drilled, although the runbook has no built-in one.
runs:
  - name: correct
    command: run runbook:verify-backup
    result: passed
  - name: none
    edits: [[vault-drill.yaml, "verify-backup:", "backup:"]]
    command: run runbook:verify-backup --dry-run
    result: refused
    prints: [needs your own procedure verify-backup]
