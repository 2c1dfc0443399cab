about: A project without a configuration gets the server's default Raft timing.
runs:
  - command: run leader-crash
    result: failed
    prints: ["performance_multiplier is 5, the default"]
    fails-with: [{ objective: failover, reason: slow-recovery }]
  - title: a configuration without the setting gets a warning
    command: run leader-crash --project defaults.yaml --dry-run
    result: passed
    prints: [performance_multiplier is 5, "Test it with: vault-drill run leader-crash"]
  - name: corrected
    edits:
      - - vault-drill.yaml
        - "objectives:"
        - |-
          server: { raft: { performance-multiplier: 1 } }
          site: { health-check: { interval: 500ms, rise: 1 } }
          objectives:
    command: run leader-crash
    result: passed
    prints: [performance_multiplier = 1 (the default is 5)]
  - name: runbook
    title: start-nodes and its checks allow for slow elections, as the tutorials show for others
    edits: [[vault-drill.yaml, ", failover: 5s }", " }"]]
    command: run quorum-loss:disks-kept
    result: passed
