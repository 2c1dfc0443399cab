about: The retention step lacks the word "ago", so each backup deletes all older ones.
runs:
  - command: &command run runbook:backup
    result: failed
    only: true
    fails-with: [{ check: retention }]
  - name: corrected
    edits: [[backup.md, "'90 days'", "'90 days ago'"]]
    command: *command
    result: passed
    prints: [the job deleted]
