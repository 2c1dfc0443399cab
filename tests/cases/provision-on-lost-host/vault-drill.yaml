objectives: { rto: 1h, rpo: 2h }
backups: { every: 1h }
server: { nodes: 1 }
runbook:
  procedures:
    restore-cluster: { file: DR.md, hosts: down, manual-time: 5min }
