objectives: { rto: 15min, rpo: 1h }
backups: { location: "s3://acme-backups/", every: 30min }
runbook: { folder: ., logged-in: true }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
