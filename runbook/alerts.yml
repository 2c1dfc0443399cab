# Alerts for HashiCorp Vault and OpenBao. Copy this file into your Prometheus.
# They need the scrape jobs of prometheus.yml, the success metrics of the scheduled jobs, and jobs/canary.
# They assume one cluster. If your Prometheus has several, add a label matcher to each metric, or one
# healthy cluster silences the alerts of another.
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
      # The rule takes the age of the last write at the scrape. time() would add up to one scrape interval.
      - alert: VaultWritesFail
        expr: >
          timestamp(vault_canary_success_timestamp) - vault_canary_success_timestamp > 15
          or absent(vault_canary_success_timestamp)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes to Vault fail, or jobs/canary is not running
          runbook: writes-fail.md

      # Milliseconds, over the last 10 s.
      - alert: VaultSlowRequests
        expr: vault_core_handle_request{quantile="0.99"} > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'p99 latency of {{ $labels.instance }} is {{ $value | printf "%.0f" }} ms'
          runbook: writes-fail.md

      # Site setting: 8 is the memory that a server may use, in GiB. GC pauses are in nanoseconds.
      - alert: VaultMemoryPressure
        expr: vault_runtime_alloc_bytes > 0.8 * 8 * 2^30 or on (instance) vault_runtime_gc_pause_ns{quantile="0.99"} > 500e6
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is short of memory'
          runbook: out-of-memory.md

      # Only the leader reports it: milliseconds since its last contact with a follower.
      - alert: VaultReplicationLag
        expr: vault_raft_leader_lastContact{quantile="0.99"} > 1000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The leader has had no contact with a follower for more than 1 s
          runbook: start-nodes.md

      # A node has not applied what the leader had applied 30 s ago. Unlike a number of entries, that
      # means the same under any load. Heartbeats need no disk, so VaultReplicationLag does not see it.
      - alert: VaultStandbyBehind
        expr: |
          (vault_raft_storage_stats_applied_index < scalar(max(vault_raft_storage_stats_applied_index offset 30s)))
          and on (instance) vault_core_unsealed == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is more than 30 s behind the leader'
          runbook: standby-behind.md

      # Site setting: the first number is the time between two backups, in minutes. A run may take 5 min. The sum, 2 min for
      # the alert, and your time to repair the job must be less than your RPO.
      - alert: VaultBackupTooOld
        expr: time() - vault_backup_success_timestamp > (20 + 5) * 60 or absent(vault_backup_success_timestamp)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A scheduled backup is overdue, and the RPO is at risk
          runbook: restart-backups.md

      # "vault-drill snapshot test --metrics" reports these metrics. While it runs, its result is "missing".
      - alert: VaultBackupVerificationFailed
        expr: >
          vault_drill_result{scenario="snapshot-test", result!~"passed|missing"} == 1
          or vault_drill_result{scenario="snapshot-test", result="missing"} == 1 and vault_drill_result offset 1h == 1
        labels: { severity: critical }
        annotations:
          summary: The newest backup could not be restored or verified
          runbook: backup.md

      - alert: VaultBackupNotVerified
        expr: >
          absent(time() - vault_drill_run_started_timestamp_seconds{scenario="snapshot-test"} <= 8 * 86400)
          unless on () vault_drill_result{scenario="snapshot-test", result="missing"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: No backup was verified for 8 days
          runbook: backup.md
