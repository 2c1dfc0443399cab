objectives: { rto: 1h, rpo: 1h }
backups: { every: 20min }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 1s }
runbook:
  setup: >-
    for node in vault-1 vault-2 vault-3; do
    echo VAULT_RAFT_NODE_ID=old | ssh $node sudo tee /etc/vault.d/vault.env.bak; done
