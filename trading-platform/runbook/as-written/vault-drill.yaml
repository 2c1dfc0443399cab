# RB's own text, with HLD's settings. RB's backup script stores nothing (backup.yaml), so these
# procedures get the built-in backup, and each can show its own mistake.
objectives:
  rto: { limit: 30min, source: RB 1 }
  rpo: { limit: 1h, source: RB 1 }
  failover: { limit: 5s, source: "HLD, leader failure" }
  latency: { p99: 50ms, errors: 0.1%, source: "HLD, load testing" }
  overrides:
    - { scenarios: [full-restore], rto: { limit: 15min, source: "HLD, complete cluster loss" } }
    - { scenarios: [region], rto: { limit: 25min, source: RB 6.1 } }
    - { scenarios: [node-replacement], repair-time: { limit: 15min, source: RB 4.2 } }
backups: { location: "s3://alphapulse-vault-backups/", every: 24h }
site:
  hosts: [vault-node-1, vault-node-2, vault-node-3]
  address: https://vault.alphapulse.io:8200
  login: root
  replaces-hosts: true
server:
  product: vault
  config: vault.hcl
  secrets:
    secret/tenants/00000000-0000-0000-0000-000000000001/binance/api_key: { value: test }
runbook:
  environment: { VAULT_TOKEN: $(drill-value root-token) }
  setup: aws secretsmanager create-secret --name vault-unseal-keys --secret-string placeholder
  procedures:
    verify-backup:
      file: DR.md#3.3
      lines: { "`/opt/vault/scripts/verify-backup.sh`": prose }
    restore-cluster: { file: DR.md#4.1, hosts: vault-node-1, manual-time: 10min }
    replace-node: { file: DR.md#4.2, hosts: down, manual-time: 5min }
    unseal-nodes: { file: DR.md#5.2, manual-time: 5min }
    region-failover: { file: DR.md#6.1, manual-time: 15min }
    recover-secrets:
      file: DR.md#6.3
      manual-time: 5min
      steps:
        # The search finds nothing (RB-15), and no command downloads the backup. An operator would go on.
        "STEP 1: Identify deletion timestamp": { commands: "true" }
        "STEP 2: Find backup before deletion":
          { commands: aws s3 cp $(drill-value snapshot) /tmp/vault-backup-before-deletion.snap }
        "STEP 6: Verify recovery": { commands: "true" } # it calls the exchange
  substitutions:
    vault operator unseal: vault operator unseal $(drill-value next-key-share)
    <key1>: ""
    <key2>: ""
    <key3>: ""
    <root-token-from-init>: $(drill-value new-root-token)
    <failed-node-id>: $(drill-value failed-node-id)
    vault-leader: $(drill-value leader)
    journalctl -u vault -f: sleep 15; journalctl -u vault
    tenants/<tenant-id>/binance/api_key: $(drill-value deleted-secret)
