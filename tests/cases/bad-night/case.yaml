about: A backup job keeps one file, and replaces it with the error response of a refused request.
runs:
  - name: one-file
    command: &command run runbook:backup
    result: failed
    fails-with: [{ check: file-names }, { check: "postcondition:fails-safely" }]
    prints: [it ended without an error, it destroyed 1 earlier backup, an error response of Vault]
  - name: corrected
    title: the name has only the date, and a further copy always has the same name
    edits:
      - [backup.sh, "curl -s ", "set -e\ncurl -sf "]
      - - backup.sh
        - latest.snap
        - $(date +%F).snap && cp /srv/backups/$(date +%F).snap /srv/backups/latest.snap
    command: *command
    result: passed
  - name: retries
    title: the job has the root token, names its files by the weekday, and never gives up
    edits:
      - [vault-drill.yaml, "30d", "7d"]
      - [vault-drill.yaml, ", token: { policy: backup.hcl, period: 768h } }", " }"]
      - [
          vault-drill.yaml,
          "runbook:",
          "runbook:\n  environment: { VAULT_TOKEN: $(drill-value root-token) }",
        ]
      - [backup.sh, "vault token renew > /dev/null", ""]
      - [backup.sh, "curl -s ", "until curl -sf "]
      - [backup.sh, latest.snap, "$(date -u +%a).snap; do sleep 5; done"]
    command: *command
    result: passed
    prints: [the job overwrites no backup within 7 days, it was still trying]
