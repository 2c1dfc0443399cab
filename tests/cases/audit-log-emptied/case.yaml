about: Emptying the audit log repairs a full audit disk, as it does on a real host.
runs:
  - command: run ./audit.scenario.ts
    result: passed
  - name: only-reloaded
    edits: [[runbook/truncate-audit-log.md, "sudo truncate -s 0 /var/log/vault/audit.log && ", ""]]
    command: run ./audit.scenario.ts
    alone: true
    result: failed
    prints: [only after vault-drill itself had undone the fault]
