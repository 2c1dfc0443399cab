objectives: { rto: 1h, rpo: 1h }
backups: { every: 20min }
server: { product: vault, raft: { performance-multiplier: 1, autopilot-interval: 1s } }
site:
  hosts: [vault.az1.acme.internal, vault.az2.acme.internal, vault.az3.acme.internal]
  node-ids: [az1, az2, az3]
