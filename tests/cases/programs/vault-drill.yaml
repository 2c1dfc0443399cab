objectives: { rto: 30min, rpo: 1h }
backups: { every: 20min }
site: { replaces-hosts: true }
server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
runbook:
  tools: [ansible-core]
  setup: echo not-a-real-passphrase > /etc/backup-passphrase
  procedures:
    backup: { run: ./backup.sh }
    restore-cluster:
      run: ansible-playbook -i vault-1,vault-2,vault-3 restore.yml -e backup=$(drill-value snapshot)
      manual-time: 5min
