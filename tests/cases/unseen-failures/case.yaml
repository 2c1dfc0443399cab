about: A guard once failed this procedure, while two real failures went unseen.
runs:
  - name: correct
    command: run standby-loss
    result: passed
  - name: sudo
    edits: [[start-nodes.md, -a /opt/vault/data, -a /opt/vault/date]]
    command: run standby-loss
    result: failed
    prints: [cp -a /opt/vault/date]
  - name: curl
    edits: [[start-nodes.md, X-Vault-Token, X-Token]]
    command: run standby-loss
    result: failed
    prints: ['Vault refused "write secret/data/smoke"']
