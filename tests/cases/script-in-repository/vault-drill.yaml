objectives: { rto: 1h, rpo: 2h }
backups: { every: 1h }
runbook:
  procedures: { start-nodes: docs/start.md }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
