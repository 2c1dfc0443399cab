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
    recover-secrets:
      file: DR.md#6.3
      manual-time: 5min
      steps:
        "STEP 1: Identify deletion timestamp": { hosts: leader }
        "STEP 6: Verify recovery": { commands: "true" } # it calls the exchange
  substitutions:
    tenants/<tenant-id>/binance/api_key: $(drill-value deleted-secret)
    <tenant-id>: drill
    <backup>: $(drill-value snapshot)
