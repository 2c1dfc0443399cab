objectives:
  rto: 4h
  rpo: 2h
backups:
  location: s3://larkfreight-vault-backups/prod/
  every: 1h
server:
  nodes: 3
  seal: shamir
  config: vault.hcl
site:
  hosts:
    [
      vault-1.ops.larkfreight.example,
      vault-2.ops.larkfreight.example,
      vault-3.ops.larkfreight.example,
    ]
  node-ids: [vault-1, vault-2, vault-3]
  paths:
    audit: /var/log/vault/audit.log
  replaces-hosts: stopped
runbook:
  setup: |
    echo test-value | ./setup.sh
    for node in vault-1 vault-2 vault-3; do
      ssh $node sudo install -o vault -m 600 /dev/stdin /etc/vault.d/snapshot.token < /etc/vault.d/snapshot.token
      ssh $node sudo install -d -o vault /var/lib/vault-snapshot
    done
  procedures:
    backup:
      run: sudo ./vault-snapshot.sh
      hosts: vault-1 vault-2 vault-3
    restore-cluster:
      file: restore.md#*
  substitutions:
    vault login -method=userpass username=breakglass: vault login $(drill-value root-token)
    <SNAPSHOT_NAME>: $(drill-value snapshot-name)
