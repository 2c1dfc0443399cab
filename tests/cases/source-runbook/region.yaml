objectives: { rto: 30min, rpo: 1h }
backups: { location: "s3://alphapulse-vault-backups/", every: 20min }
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
  side-effects:
    # RB stores the keys of the temporary cluster.
    region-failover: [changes settings CreateSecret vault-recovery-keys-*]
  setup: |
    mkdir -p terraform/vault-dr
    jq -n --arg ip "$(dig +short lb.us-west-2.alphapulse.io)" '{Changes: [{Action: "UPSERT", ResourceRecordSet:
      {Name: "vault.alphapulse.io", Type: "A", TTL: 60, ResourceRecords: [{Value: $ip}]}}]}' > terraform/vault-dr/dns-failover.json
  procedures:
    region-failover:
      file: DR.md#6.1
      manual-time: 15min
      steps:
        "STEP 4: Restore cluster (follow Section 4.1)": { follow: Step-by-Step Restore }
        "STEP 2: Download latest backup":
          { commands: "scp /tmp/vault-dr-restore.snap west-1:/tmp/vault-restore.snap" }
        "STEP 4: Restore snapshot to node-1": { hosts: west-1 }
        "STEP 6: Verify cluster health": { hosts: west-1 }
        "STEP 7: Verify data integrity": { hosts: west-1 }
        "STEP 6: Resume trading operations": { after-recovery: true }
        "STEP 7: Post-incident tasks": { after-recovery: true }
  substitutions:
    <key1>: $(drill-value new-key-share-1)
    <key2>: $(drill-value new-key-share-2)
    <key3>: $(drill-value new-key-share-3)
    <root-token-from-init>: $(drill-value new-root-token)
    <your-token>: $(drill-value root-token)
    terraform apply: terraform apply -auto-approve
    vault-node-1: west-1
    vault-node-2: west-2
    vault-node-3: west-3
    Z1234567890ABC: $(aws route53 list-hosted-zones --region us-west-2 --query 'HostedZones[0].Id' --output text)
