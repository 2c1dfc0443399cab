about: The health check asks sys/health, and passes while Vault refuses the application's token.
runs:
  - command: run full-restore
    result: failed
    prints: ["✓ RTO of shop, started before the backup", which the restore has lost]
    fails-with: [{ objective: application-shop-after-backup, reason: no-recovery }]
