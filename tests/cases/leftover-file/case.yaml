about: The backup is encrypted with a lost passphrase, and the restore uses a file that it left behind.
runs:
  - command: &command run full-restore
    result: failed
    prints: [left /tmp/vault.snap on the operator's host]
    fails-with: [{ procedure: restore-cluster.md, step: 3 }]
  - name: corrected
    edits:
      - [backup.md, '"$(openssl rand -hex 16)"', kept]
      - [
          restore-cluster.md,
          '$key" /tmp/',
          '$key" - | openssl enc -d -aes-256-cbc -pbkdf2 -k kept -out /tmp/vault.snap',
        ]
    command: *command
    result: passed
