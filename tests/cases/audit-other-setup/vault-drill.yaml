objectives: { rto: 30min, rpo: 1h }
backups: { every: 30min }
server: { raft: { performance-multiplier: 1, autopilot-interval: 500ms } }
