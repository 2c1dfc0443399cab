objectives: { rto: 1h, rpo: 1h }
backups: { every: 20min }
server: { product: openbao, config: vault.hcl }
