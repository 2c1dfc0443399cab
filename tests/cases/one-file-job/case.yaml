about: A backup job stores what no restore can use after some days, or in time.
runs:
  - name: one-name
    command: &command run full-restore
    result: failed
    only: true
    fails-with: [{ check: file-names }]
    prints: [the job overwrites s3://acme-backups/latest.snap.gz after 24 h]
  - name: versioned
    title: the real bucket keeps the older versions
    edits: [[vault-drill.yaml, "retention: 30d", "retention: 30d, versioned: true"]]
    command: *command
    result: passed
  - name: archived
    title: the backup goes straight into an archive class
    edits:
      - &dated [backup.sh, latest.snap, "vault-$(date +%Y%m%d-%H%M%S).snap"]
      - [backup.sh, "s3://acme-backups/", "s3://acme-backups/ --storage-class DEEP_ARCHIVE"]
    command: *command
    result: failed
    fails-with: [{ check: "postcondition:backup-stored" }]
    prints: [in the storage class DEEP_ARCHIVE]
  - name: corrected
    title: each name has its date, and only a further copy is archived
    edits:
      - *dated
      - - backup.sh
        - 'rm "$file.gz"'
        - aws s3 cp "$file.gz" "s3://acme-backups/cold-${file##*/}.gz" --storage-class GLACIER
    command: *command
    result: passed
