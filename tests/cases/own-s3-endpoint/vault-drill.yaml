objectives: { rto: 1h, rpo: 2h }
server: { nodes: 1, raft: { performance-multiplier: 1 } }
backups:
  every: 1h
  location: s3://acme-snapshots/
  endpoint: https://minio.acme.example:9000
runbook:
  procedures: { backup: { run: ./backup.sh } }
  logged-in: true
