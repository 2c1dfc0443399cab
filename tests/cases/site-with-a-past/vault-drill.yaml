server:
  product: vault
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
site:
  hosts: [kv-a.prod.acme.internal, kv-b.prod.acme.internal, kv-c.prod.acme.internal]
  node-ids: [node1, node2, node3]
  address: https://secrets.acme.io
  balancer: edge.prod.acme.internal
  unit: acme-vault
  region: eu-west-1
  kms-alias: alias/acme-unseal
objectives: { rto: 1h, rpo: 2h }
backups: { location: s3://acme-backups/raft/, every: 30min, retention: 2555d }
