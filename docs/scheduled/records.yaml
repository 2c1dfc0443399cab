# The pod of a finished job cannot be read. This pod shows the job's records for ten minutes.
apiVersion: v1
kind: Pod
metadata: { name: vault-drill-records }
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  automountServiceAccountToken: false
  securityContext:
    { runAsNonRoot: true, runAsUser: 65534, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: records
      image: registry.example.com/vault-drill:1 # the image of the CronJob
      command: [sleep, "600"]
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts: [{ name: reports, mountPath: /work, readOnly: true }]
  volumes:
    - { name: reports, persistentVolumeClaim: { claimName: vault-drill } }
