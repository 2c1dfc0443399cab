# The corrected RB, with the settings that it asks for. Each restore uses a backup of its own script.
objectives:
  rto: { limit: 30min, source: RB 1 }
  rpo: { limit: 1h, source: RB 1 }
  failover: { limit: 5s, source: "HLD, leader failure" }
  latency: { p99: 50ms, errors: 0.1%, source: "HLD, load testing" }
  overrides:
    - { scenarios: [full-restore], rto: { limit: 15min, source: "HLD, complete cluster loss" } }
    - { scenarios: [region], rto: { limit: 25min, source: RB 6.1 } }
    - { scenarios: [node-replacement], repair-time: { limit: 15min, source: RB 4.2 } }
backups: { location: "s3://alphapulse-vault-backups/", every: 20min }
site:
  hosts: [vault-node-1, vault-node-2, vault-node-3]
  address: https://vault.alphapulse.io:8200
  login: root
  replaces-hosts: true
  kms-alias: alias/alphapulse-vault-unseal
  health-check:
    interval: 500ms
    fast-interval: 200ms
    down-interval: 200ms
    timeout: 900ms
    fall: 2
    rise: 1
    close-connections: true
server:
  product: vault
  config: vault.hcl
  secrets:
    secret/tenants/00000000-0000-0000-0000-000000000001/exchanges/binance/trading: { api_key: test }
runbook:
  environment: { VAULT_TOKEN: $(drill-value root-token) }
  setup: mkdir -p terraform/vault-dr
  # The manual times are our assumptions. They include the provisioning of hosts.
  procedures:
    backup: DR.md#Backup Script
    verify-backup:
      file: DR.md#3.3
      lines: { "`/opt/vault/scripts/verify-backup.sh`": prose }
    restore-cluster: { file: DR.md#4.1, manual-time: 10min }
    replace-node: { file: DR.md#4.2, hosts: down, manual-time: 5min }
    unseal-nodes: { file: DR.md#5.2, manual-time: 5min }
    region-failover:
      file: DR.md#6.1
      manual-time: 15min
      steps:
        "STEP 4: Restore the cluster": { follow: Step-by-Step Restore }
        "STEP 2: Download latest backup": { commands: "true" } # 6.1 has done that
        "STEP 6: Resume trading operations": { after-recovery: true }
        "STEP 7: Post-incident tasks": { after-recovery: true }
    recover-secrets:
      file: DR.md#6.3
      manual-time: 5min
      steps:
        "STEP 1: Identify deletion timestamp": { hosts: leader }
        "STEP 5: Verify recovery": { commands: "true" } # it calls the exchange
  substitutions:
    /opt/vault/scripts/open-backup.sh: scripts/open-backup.sh
    <your-token>: $(drill-value root-token)
    <failed-node-id>: $(drill-value failed-node-id)
    vault-leader: $(drill-value leader)
    terraform apply: terraform apply -auto-approve
    <dr-node-1>: west-1
    <dr-node-2>: west-2
    <dr-node-3>: west-3
    Z1234567890ABC: $(aws route53 list-hosted-zones --query 'HostedZones[0].Id' --output text)
    file://dns-failover.json: >-
      "$(jq -n --arg ip "$(dig +short lb.us-west-2.alphapulse.io)" '{Changes: [{Action: "UPSERT", ResourceRecordSet:
      {Name: "vault.alphapulse.io", Type: "A", TTL: 60, ResourceRecords: [{Value: $ip}]}}]}')"
    tenants/<tenant-id>/exchanges/binance/trading: $(drill-value deleted-secret)
    <tenant-id>: drill
    <snapshot-url>: $(drill-value snapshot)
