apiVersion: batch/v1
kind: CronJob
metadata: { name: snapshots }
spec:
  schedule: "*/20 * * * *"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              image: registry.acme.io/vault-backup:3
              env:
                - { name: VAULT_ADDR, value: "http://vault-active:8200" }
                - { name: VAULT_TOKEN, valueFrom: { secretKeyRef: { name: backup, key: token } } }
              command: [bash, -ec]
              args:
                - |
                  vault token renew > /dev/null
                  vault operator raft snapshot save /tmp/raft.snap
                  gzip -t < /tmp/raft.snap
                  aws s3 cp /tmp/raft.snap s3://example-vault-backups/raft-`date +%s`.snap
