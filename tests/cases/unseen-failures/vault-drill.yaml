objectives: { rto: 30min, rpo: 1h }
runbook: { folder: ., logged-in: true }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
