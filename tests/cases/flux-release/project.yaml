objectives: { rto: 1h, rpo: 1h }
backups: { every: 30min }
server: { product: openbao, nodes: 5 }
targets:
  kubernetes: { values: release.yaml }
