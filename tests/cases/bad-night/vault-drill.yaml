objectives: { rto: 30min, rpo: 1h }
backups: { every: 20min, retention: 30d, location: /srv/backups }
server: { nodes: 1, raft: { performance-multiplier: 1 } }
runbook:
  procedures:
    backup: { run: ./backup.sh, token: { policy: backup.hcl, period: 768h } }
