objectives: { rto: 1h, rpo: 1h, failover: 1min }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 1s }
runbook: { logged-in: true }
