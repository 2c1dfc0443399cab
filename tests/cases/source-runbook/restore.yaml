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
  secrets:
    secret/tenants/00000000-0000-0000-0000-000000000001/binance/api_key: { value: test }
runbook:
  side-effects:
    # RB stores the keys of the temporary cluster.
    restore-cluster: [changes settings CreateSecret vault-recovery-keys-*]
  procedures:
    restore-cluster: { file: DR.md#4.1, hosts: vault-node-1, manual-time: 10min }
  substitutions:
    <key1>: $(drill-value new-key-share-1)
    <key2>: $(drill-value new-key-share-2)
    <key3>: $(drill-value new-key-share-3)
    <root-token-from-init>: $(drill-value new-root-token)
    <your-token>: $(drill-value root-token)
