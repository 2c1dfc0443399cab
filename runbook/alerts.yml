# Alerts for HashiCorp Vault and OpenBao. Copy this file into your Prometheus.
# They need the scrape jobs of prometheus.yml, the success metrics of the scheduled jobs, and canary.sh.
groups:
  - name: vault
    rules:
      # Fires if the metric is 0 (sealed) or absent (down).
      - alert: VaultSealedOrDown
        expr: up{job="vault"} unless on (instance) vault_core_unsealed == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is sealed or down'
          runbook: start-nodes.md

      - alert: VaultNoLeader
        expr: (sum(vault_core_active) or vector(0)) < 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The cluster has no leader and is unavailable
          runbook: start-nodes.md

      # A leader with a hung disk reports healthy. Only a write detects that.
      - alert: VaultWritesFail
        expr: time() - vault_canary_success_timestamp > 15 or absent(vault_canary_success_timestamp)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes to Vault fail, or canary.sh is not running
          runbook: writes-fail.md

      # Milliseconds, over the last 10 s.
      - alert: VaultSlowRequests
        expr: vault_core_handle_request{quantile="0.99"} > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'p99 latency of {{ $labels.instance }} is {{ $value | printf "%.0f" }} ms'
          runbook: writes-fail.md

      # Only the leader reports it: milliseconds since its last contact with a follower.
      - alert: VaultReplicationLag
        expr: vault_raft_leader_lastContact{quantile="0.99"} > 1000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The leader has had no contact with a follower for more than 1 s
          runbook: start-nodes.md

      - alert: VaultBackupTooOld
        expr: time() - vault_backup_success_timestamp > 25 * 3600 or absent(vault_backup_success_timestamp)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: No backup has succeeded for 25 h
          runbook: backup.md

      - alert: VaultBackupNotVerified
        expr: time() - vault_verify_success_timestamp > 8 * 86400 or absent(vault_verify_success_timestamp)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: No backup was verified for 8 days
          runbook: verify-backup.md

      # canary.sh counts their connections if lib.sh sets db=. The credentials expire 24 h after the restore.
      - alert: VaultOrphanedCredentials
        expr: max_over_time(vault_orphaned_credentials[1h]) > 0
        for: 12h
        labels: { severity: warning }
        annotations:
          summary: Applications use dynamic credentials that a restore has orphaned. Restart them within 12 h
          runbook: after-restore.md
