objectives: { rto: 30min, rpo: 1h }
backups: { location: s3://acme-backups/raft/, every: 20min }
server: { nodes: 3, seal: awskms, config: vault.hcl }
site:
  hosts: [vault-1.acme.internal, vault-2.acme.internal, vault-3.acme.internal]
  kms-alias: alias/acme-unseal
  replaces-hosts: true
runbook:
  setup: bash setup.sh
  procedures:
    backup: { run: bash backup.sh }
    restore-cluster: { file: "restore.md#*" }
  side-effects: { restore-cluster: [removes root-tokens] }
  substitutions:
    <newest file>: $(drill-value snapshot-key)
    <root token>: $(drill-value root-token)
