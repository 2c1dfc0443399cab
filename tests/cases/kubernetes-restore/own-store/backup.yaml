apiVersion: v1
kind: ServiceAccount
metadata: { name: vault-backup }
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
          volumes: [{ name: share, emptyDir: {} }]
          initContainers:
            - name: snapshot
              image: hashicorp/vault:2.0.1
              env: [{ name: VAULT_ADDR, value: "http://vault-active.vault.svc:8200" }]
              volumeMounts: [{ name: share, mountPath: /share }]
              command: [/bin/sh, -ec]
              args:
                - |
                  # The binary of this image needs IPC_LOCK, and a copy does not.
                  cp /bin/vault /tmp; PATH=/tmp:$PATH
                  token=$(vault write -field=token auth/kubernetes/login role=backup jwt=@/var/run/secrets/kubernetes.io/serviceaccount/token)
                  VAULT_TOKEN=$token vault operator raft snapshot save /share/nightly.snap
          containers:
            - name: upload
              image: rclone/rclone:1.68
              env:
                - { name: RCLONE_CONFIG_STORE_TYPE, value: s3 }
                - { name: RCLONE_CONFIG_STORE_PROVIDER, value: Minio }
                - {
                    name: RCLONE_CONFIG_STORE_ENDPOINT,
                    value: "https://minio.storage.svc.cluster.local:9000",
                  }
                - name: RCLONE_CONFIG_STORE_ACCESS_KEY_ID
                  valueFrom: { secretKeyRef: { name: store-login, key: access-key } }
                - name: RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY
                  valueFrom: { secretKeyRef: { name: store-login, key: secret-key } }
              volumeMounts: [{ name: share, mountPath: /share }]
              args: [copy, --s3-no-check-bucket, /share/nightly.snap, "store:nightly-backups"]
