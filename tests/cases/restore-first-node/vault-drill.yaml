objectives: { rto: 30min, rpo: 1h }
backups: { every: 20min }
server: { raft: { performance-multiplier: 1, autopilot-interval: 500ms } }
runbook:
  logged-in: true
  procedures:
    restore-in-place: { file: restore.md, manual-time: 5min }
