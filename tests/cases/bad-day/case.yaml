about: >-
  For each objective of the scenario bad-day, one sabotage misses that objective, and no other. Two
  sabotages share a run only if they act in different incidents, and cannot cause each other's miss.
files: checkout
runs:
  - name: failover
    edits: [[vault-drill.yaml, "performance-multiplier: 1", "performance-multiplier: 7"]]
    command: &command run bad-day --product vault
    result: failed
    only: true
    fails-with: [{ objective: failover, reason: slow-recovery }]

  - name: availability
    title: the second kill costs the quorum, which the plan cannot foresee
    edits:
      [
        [
          &scenario scenarios/bad-day.scenario.ts,
          "kill('standby')",
          "[kill('standby'), kill('third')]",
        ],
      ]
    command: *command
    result: failed
    only: true
    fails-with: [{ objective: no-outage, reason: outage }]

  - name: p99-with-latency-and-rto
    edits:
      - [*scenario, "'20ms'", "'110ms'"]
      - [runbook/recover-secrets.md, about 5 min, about 45 min]
    command: *command
    result: failed
    only: true
    fails-with:
      - { objective: p99@5, reason: slow-requests }
      - { objective: rto, reason: slow-recovery }

  - name: p99-and-rpo
    title: a further incident slows the clients down, and the procedure selects the oldest backup
    edits:
      - - *scenario
        - "runbook('backup'),"
        - "runbook('backup'), incident(latencyAdded('balancer', '60ms')),"
      - [runbook/bin/checks/backups.py, "= backups[-1]", "= backups[0]"]
    command: *command
    result: failed
    only: true
    fails-with:
      - { objective: p99, reason: slow-requests }
      - { objective: rpo, reason: old-loss }
