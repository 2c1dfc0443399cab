objectives: { rto: 30min, rpo: 1h }
backups: { location: "s3://acme-backups/", every: 30min, retention: 30d }
server: { nodes: 1, raft: { performance-multiplier: 1, autopilot-interval: 500ms } }
site: { health-check: { interval: 500ms, fall: 2, rise: 1 } }
runbook:
  procedures:
    backup: { run: ./backup.sh, token: { policy: backup.hcl, period: 24h } }
    restore-cluster: "restore.md#*"
  substitutions:
    <root token>: $(drill-value root-token)
