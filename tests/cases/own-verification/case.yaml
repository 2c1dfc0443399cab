about: A team's own verification script is drilled, although the runbook has no built-in one.
runs:
  - edits: [[verify.sh, "tail -n 1", "sed -n 1p"]]
    title: the script verifies the oldest backup
    command: run runbook:verify-backup
    result: failed
    fails-with: [{ check: postcondition:damage-noticed }]
  - name: corrected
    command: run runbook:verify-backup
    result: passed
  - name: none
    edits: [[vault-drill.yaml, "verify-backup:", "backup:"]]
    command: run runbook:verify-backup --dry-run
    result: refused
    prints: [needs your own procedure verify-backup]
