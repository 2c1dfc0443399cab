about: The retention step lacks the word "ago", so each backup deletes all older ones.
runs:
  - command: run runbook:backup
    result: failed
    only: true
    fails-with: [{ check: retention }]
