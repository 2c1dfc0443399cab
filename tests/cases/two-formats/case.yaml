about: A page in the built-in format calls a script beside it, which uploads to a missing bucket.
runs:
  - command: &command run standby-loss
    result: failed
    prints: [NoSuchBucket]
    fails-with: [{ check: postcondition:no-write-refused }]
  - name: corrected
    edits:
      [
        [offsite.sh, acme-backups-ofsite/, acme-backups/notes/],
        [vault-drill.yaml, "true }", "true, side-effects: { start-nodes: [adds backups] } }"],
      ]
    command: *command
    result: passed
