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
  environment: { VAULT_TOKEN: $(drill-value root-token) }
  procedures:
    replace-node: { file: DR.md#4.2, hosts: down, manual-time: 5min }
  substitutions:
    <failed-node-id>: $(drill-value failed-node-id)
    vault-leader: $(drill-value leader)
    <key1>: $(drill-value key-share-1)
    <key2>: $(drill-value key-share-2)
    <key3>: $(drill-value key-share-3)
    journalctl -u vault -f: sleep 15; journalctl -u vault
