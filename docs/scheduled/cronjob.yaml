# The volume keeps the earlier tests, which are the baseline of the next one.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: vault-drill }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
---
# Give this account read access to the backups, and use of the seal's key.
apiVersion: v1
kind: ServiceAccount
metadata: { name: vault-drill }
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: vault-drill }
spec:
  schedule: 0 4 * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 3600
      template:
        spec:
          restartPolicy: Never
          serviceAccountName: vault-drill
          securityContext:
            { runAsNonRoot: true, runAsUser: 65534, runAsGroup: 65534, fsGroup: 65534 }
          initContainers:
            - name: binary
              image: hashicorp/vault:2.0.1 # the image of your servers
              command: [sh, -c, 'cp "$(command -v bao || command -v vault)" /binary/server']
              volumeMounts: [{ name: binary, mountPath: /binary }]
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
          containers:
            - name: test
              image: registry.example.com/vault-drill:1 # docs/guides/container.md builds it
              command: [sh, -c]
              args:
                - |
                  vault-drill snapshot test "$LOCATION" --binary /binary/server ${SIGNER:+--project /keys} \
                    --metrics "${PUSHGATEWAY:?}/metrics/job/vault-drill/cluster/${CLUSTER:?}" \
                    "${KEYS:---shares-fd}" 0 < /keys/keys
                  result=$?
                  # With SIGNER, the record is signed whatever its result.
                  if [ -n "$SIGNER" ]; then
                    vault-drill evidence sign reports/latest --key /keys/signing-key --operator "$SIGNER" || exit
                  fi
                  exit $result
              env: [{ name: HOME, value: /work }]
              envFrom: [{ configMapRef: { name: vault-drill } }]
              workingDir: /work
              resources:
                requests: { cpu: 500m, memory: 2Gi }
                limits: { memory: 2Gi } # enough for about 200 MB, or 200,000 secrets
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                readOnlyRootFilesystem: true
                # The default profiles forbid the user namespace that isolates the server.
                seccompProfile: { type: Unconfined }
                appArmorProfile: { type: Unconfined }
              volumeMounts:
                - { name: binary, mountPath: /binary, readOnly: true }
                - { name: keys, mountPath: /keys, readOnly: true }
                - { name: reports, mountPath: /work }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - { name: binary, emptyDir: {} }
            - { name: keys, secret: { secretName: vault-drill, defaultMode: 0440 } }
            - { name: reports, persistentVolumeClaim: { claimName: vault-drill } }
            - { name: tmp, emptyDir: { medium: Memory } }
