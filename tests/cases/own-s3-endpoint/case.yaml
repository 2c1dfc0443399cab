about: A job uploads to the team's own S3 address, with a client that is not the AWS CLI.
runs:
  - name: endpoint
    command: &command run runbook:backup
    result: passed
  - name: aws
    edits:
      - [vault-drill.yaml, "  endpoint: https://minio.acme.example:9000\n", ""]
      - [backup.sh, minio.acme.example:9000/acme-snapshots, acme-snapshots.s3.amazonaws.com]
    command: *command
    result: passed
  - name: wrong-bucket
    edits: [[backup.sh, acme-snapshots, acme-snapshot]]
    command: *command
    result: failed
    prints: ["404"]
