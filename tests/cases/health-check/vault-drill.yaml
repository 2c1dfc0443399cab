objectives: { rto: 30min, rpo: 1h, application: 15s }
server: { raft: { performance-multiplier: 1, autopilot-interval: 500ms } }
backups: { every: 30min }
applications:
  shop: { compose: compose.yaml, setup: setup.sh }
