about: A script that lacks a file of its site and two scripts with a defect get the same result.
runs:
  - name: lacks-a-file
    command: run runbook:backup --quick
    result: failed
    prints: [correct.sh stopped at line 3 in the sandbox, vault-drill runbook run backup]
  - name: last-line
    edits: [[vault-drill.yaml, correct.sh, last-line.sh]]
    command: run runbook:backup --quick
    result: failed
    prints: [last-line.sh stopped at line 5 in the sandbox]
  - name: typo
    edits: [[vault-drill.yaml, correct.sh, typo.sh]]
    command: run runbook:backup --quick
    result: failed
    prints: [typo.sh stopped at line 3 in the sandbox, sandbox has no "vualt"]
