apiVersion: v1
kind: ServiceAccount
metadata: { name: vault-backup }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: snapshots }
spec:
  storageClassName: nfs
  accessModes: [ReadWriteMany]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: nightly }
spec:
  schedule: "0 2 * * *"
  jobTemplate:
    spec:
      backoffLimit: 1
      template:
        spec:
          serviceAccountName: vault-backup
          restartPolicy: OnFailure
          volumes: [{ name: backups, persistentVolumeClaim: { claimName: snapshots } }]
          containers:
            - name: snapshot
              image: hashicorp/vault:2.0.1
              env: [{ name: VAULT_ADDR, value: "http://vault-active.vault.svc:8200" }]
              volumeMounts: [{ name: backups, mountPath: /backups }]
              command: [/bin/sh, -ec]
              args:
                - |
                  # The binary of this image needs IPC_LOCK, and a copy does not.
                  cp /bin/vault /tmp; PATH=/tmp:$PATH
                  token=$(vault write -field=token auth/kubernetes/login role=backup jwt=@/var/run/secrets/kubernetes.io/serviceaccount/token)
                  VAULT_TOKEN=$token vault operator raft snapshot save /backups/vault-$(date +%Y%m%d-%H%M%S).snap
                  find /backups -name '*.snap' -mtime +14 -exec rm {} +
