about: >-
  A copy of the built-in runbook meets a site that it has not set up: other names and mounts, and a
  bucket with seven years of backups from another job. It changes no object, and restores them.
# The command adds the section "runbook" at the end of the project file.
setup: >-
  vault-drill init --runbook && echo '  side-effects: { other-job.md: [adds backups] }' >> vault-drill.yaml
runs:
  - command: run past.scenario.ts
    result: passed
