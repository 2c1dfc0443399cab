objectives: { rto: 30min, rpo: 1h, failover: 15s }
backups: { every: 20min }
server: { raft: { performance-multiplier: 1, autopilot-interval: 500ms } }
site:
  health-check: { standbys: true }
