about: The only copy of the backup is on the leader's disk.
runs:
  - name: each-leader
    command: &command run runbook:backup
    result: passed
    prints: [does not survive the loss of that node, "vault-2:/var/backups", "vault-3:/var/backups"]
  - name: first-node
    title: the job knows only the node that leads at first
    edits:
      - [vault-drill.yaml, "run: sudo", "run: test $(hostname) = vault-1 || exit 0; sudo"]
    command: *command
    result: failed
    fails-with: [{ check: postcondition:backup-stored }]
