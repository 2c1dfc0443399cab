objectives: { rto: 30min, rpo: 1h }
backups: { every: 20min }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
runbook:
  setup: kubectl -n vault create secret generic backup --from-file token=/etc/vault.d/backup-token
  procedures: { backup: backup.yaml }
  substitutions: { "registry.acme.io/vault-backup:3": vault-drill/tools }
