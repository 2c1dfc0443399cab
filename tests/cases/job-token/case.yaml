about: A backup job renews its periodic token at each run.
runs:
  - name: root
    command: &command run runbook:backup
    result: passed
    prints: [backup ran with the root token]
  - name: own
    edits:
      - &token [
          vault-drill.yaml,
          "./backup.sh }",
          "./backup.sh, token: { policy: backup.hcl, period: 30min } }",
        ]
    command: *command
    result: passed
    prints: ["expires in 30 min, before the next backup renews it"]
  - name: wrong-policy
    edits: [*token, [backup.hcl, raft/snapshot, raft/snapshots]]
    command: *command
    result: failed
    prints: [permission denied]
