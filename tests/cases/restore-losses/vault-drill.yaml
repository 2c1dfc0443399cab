objectives: { rto: 1h, rpo: 1h }
backups: { every: 30min }
server:
  nodes: 1
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
runbook:
  setup: bash setup.sh
