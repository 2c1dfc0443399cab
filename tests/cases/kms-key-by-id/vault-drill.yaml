objectives: { rto: 1h, rpo: 1h }
server: { product: vault, config: vault.hcl }
