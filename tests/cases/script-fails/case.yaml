about: The off-site copy is refused in a script without "set -e". The run once passed.
runs:
  - name: refused
    command: run full-restore
    result: failed
    prints: ['AWS refused "PutObject s3://acme-backups-ofsite/', NoSuchBucket]
    fails-with: [{ check: "postcondition:no-write-refused" }]
  - name: declared
    title: the refusal is declared, and the restore stops at a damaged snapshot in its own words
    edits:
      - [
          vault-drill.yaml,
          "logged-in: true",
          'logged-in: true, may-be-refused: ["PutObject *-ofsite/*"]',
        ]
      - [vault-drill.yaml, 30min, 20min]
      - [restore-cluster.md, '" last.snap', "\" last.snap\ngzip -t < last.snap"]
    command: run damaged-backup
    result: passed
    prints: [NoSuchBucket; declared, "from outside, by exit status and effects: ./offsite.sh"]
  - name: gap
    edits: [[offsite.sh, aws s3 cp, rclone copy]]
    command: run runbook:backup
    result: refused
    prints: ['the sandbox has no "rclone"']
