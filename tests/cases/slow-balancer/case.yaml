about: A failover includes the time that the load balancer's health check needs to find the leader.
runs:
  - command: run leader-crash
    result: failed
    fails-with: [{ objective: failover, reason: slow-recovery }]
  - name: corrected
    edits: [[vault-drill.yaml, "interval: 5s", "interval: 500ms, rise: 1"]]
    command: run leader-crash
    result: passed
  - name: defaults
    title: without a health check, the run names the one that it assumes
    edits:
      - [vault-drill.yaml, "site:\n  health-check: { interval: 5s }", ""]
      - [vault-drill.yaml, "failover: 5s", "failover: 15s"]
    command: run leader-crash
    result: passed
    prints: [HAProxy's default health check]
  - name: standbys
    title: the runbook also works if standbys get traffic, and OpenBao's may serve stale reads
    edits:
      - [vault-drill.yaml, "interval: 5s", "standbys: true"]
      - [vault-drill.yaml, "failover: 5s", "failover: 15s"]
    command: run leader-crash balancer-lost full-restore --product openbao
    result: passed
