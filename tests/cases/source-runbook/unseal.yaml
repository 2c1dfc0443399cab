objectives: { rto: 30min, rpo: 1h }
backups: { location: "s3://alphapulse-vault-backups/", every: 20min }
site:
  hosts: [vault-node-1, vault-node-2, vault-node-3]
  address: https://vault.alphapulse.io:8200
  login: root
  replaces-hosts: true
server:
  product: vault
  seal: awskms
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
runbook:
  logged-in: true
  procedures:
    unseal-nodes: { file: DR.md#5.2, manual-time: 5min }
  substitutions:
    vault operator unseal: vault operator unseal $(drill-value next-key-share)
