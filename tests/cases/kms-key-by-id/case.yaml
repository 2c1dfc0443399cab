about: >
  The built-in rotate-kms-key moves an alias, and this seal names its key by the ID. The drill once
  passed, because the sandbox replaces that ID with an alias.
runs:
  - command: run runbook:rotate-kms-key --dry-run
    result: refused
    prints: [Name the key by an alias]
  - name: alias
    edits: [[vault.hcl, key/19ec80b0-dfdd-4d97-8164-c6e1a2b3c4d5, alias/vault-unseal]]
    command: run runbook:rotate-kms-key --dry-run
    result: passed
