server:
  product: vault
  config: vault.hcl
site: { region: eu-west-1, kms-alias: alias/acme-unseal }
backups: { location: s3://acme-backups/raft/, kms-alias: alias/acme-backups, every: 20min }
objectives: { rto: 30min, rpo: 1h }
