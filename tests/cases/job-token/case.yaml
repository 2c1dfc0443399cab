about: A backup job renews its periodic token at each run, which is too late.
runs:
  - name: own
    edits:
      - [
          vault-drill.yaml,
          "./backup.sh }",
          "./backup.sh, token: { policy: backup.hcl, period: 30min } }",
        ]
    command: run runbook:backup
    result: failed
    fails-with: [{ check: token-expires }]
    only: true
    prints: ["expires in 30 min, before the next backup renews it"]
