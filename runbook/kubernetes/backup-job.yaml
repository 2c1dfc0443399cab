# only: kubernetes
# The backup job. backup.md fills in the name, the image and the schedule, and writes its ConfigMap.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: vault-backup
  # Its IAM role needs s3:PutObject, s3:PutObjectTagging and s3:ListBucket on the bucket, and
  # kms:GenerateDataKey on the backup key.
  # annotations: { eks.amazonaws.com/role-arn: arn:aws:iam::123456789012:role/vault-backup }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: JOB_NAME
spec:
  schedule: "SCHEDULE"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 1700 # with Forbid, a job that hangs would block all later ones
      backoffLimit: 1
      ttlSecondsAfterFinished: 86400
      template:
        spec:
          serviceAccountName: vault-backup
          restartPolicy: Never
          securityContext: { runAsNonRoot: true, runAsUser: 100, runAsGroup: 1000 }
          volumes:
            - { name: work, emptyDir: {} }
            - { name: settings, configMap: { name: JOB_NAME } }
          initContainers:
            - name: save
              image: SERVER_IMAGE
              workingDir: /work
              envFrom: [{ configMapRef: { name: JOB_NAME } }]
              volumeMounts:
                - { name: work, mountPath: /work }
                - { name: settings, mountPath: /settings }
              command: [sh, -ec]
              args:
                - |
                  vault=`command -v bao || command -v vault`
                  # The binary of Vault 2.0.1 needs IPC_LOCK, which the Pod Security level baseline
                  # forbids. A copy has no file capabilities, and needs about 500 MB in the volume work.
                  $vault version > /dev/null 2>&1 || { cp $vault vault; vault=./vault; }
                  [ -z "$CA" ] || export VAULT_CACERT=/settings/CA
                  VAULT_TOKEN=`$vault write -field=token auth/kubernetes/login role=backup \
                    jwt=@/var/run/secrets/kubernetes.io/serviceaccount/token`
                  export VAULT_TOKEN
                  $vault status | sed -n 's/^Version  *//p' > version
                  date -u +%Y%m%d-%H%M%S > time
                  $vault operator raft snapshot save backup.snap
                  rm -f vault
                  # Without its seal, a server ends the file early and reports no error.
                  mkdir parts
                  tar -xzf backup.snap -C parts
                  (cd parts && sha256sum -c SHA256SUMS > /dev/null && test -s SHA256SUMS.sealed) ||
                    { echo 'STOP: backup.snap is damaged'; exit 1; }
                  rm -r parts
                  echo 'backup.snap is good'
          containers:
            - name: store
              image: amazon/aws-cli:2.23.6
              workingDir: /work
              env:
                - { name: NAME, value: vault-snapshot }
                - { name: HOME, value: /work }
              envFrom: [{ configMapRef: { name: JOB_NAME } }]
              volumeMounts: [{ name: work, mountPath: /work }]
              command: [sh, -ec]
              args:
                - |
                  stored=$PREFIX$NAME-`cat time`.snap
                  sum=`sha256sum < backup.snap | cut -d' ' -f1`
                  # The tag selects the lifecycle rule of backup.md. Few other jobs upload with SHA-256, so
                  # their objects do not count. If the list fails, the backup gets the longest period.
                  month=$NAME-`cut -c 1-6 time` day=$NAME-`cut -c 1-8 time`
                  this_month=`aws s3api list-objects-v2 --bucket "$BUCKET" --prefix "$PREFIX$month" \
                    --query "Contents[?ChecksumAlgorithm[0]=='SHA256'].Key" --output text` || true
                  case $NAME:$this_month in
                    manual/*) tag=manual ;;
                    *"$day"*) tag=frequent ;;
                    *"$month"*) tag=daily ;;
                    *) tag=monthly ;;
                  esac
                  # S3 refuses an upload that does not match its checksum, or that would replace an object.
                  aws s3api put-object --bucket "$BUCKET" --key "$stored" --body backup.snap \
                    --checksum-algorithm SHA256 --if-none-match '*' --tagging "vault-backup=$tag" \
                    --server-side-encryption aws:kms --ssekms-key-id "$BACKUP_KEY" \
                    --metadata "sha256=$sum,version=`cat version`,cluster=$CLUSTER" > /dev/null
                  echo "s3://$BUCKET/$stored is stored"
                  echo "vault_backup_success_timestamp `date +%s`" |
                    curl -sf -m 2 --data-binary @- "$GATEWAY/metrics/job/vault-backup" ||
                    echo "$GATEWAY is unreachable, so an alert may fire"
