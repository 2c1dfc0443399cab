groups:
  - name: vault-snapshot-test
    rules:
      - alert: VaultSnapshotTestFailed
        expr: vault_drill_result{scenario="snapshot-test", result!~"passed|missing"} == 1
        keep_firing_for: 15m # the result is "missing" while the next test runs
        labels: { severity: critical }
        annotations:
          summary: 'The test of {{ $labels.location }} has the result "{{ $labels.result }}". Read its log.'
      - alert: VaultSnapshotTestUnfinished
        expr: vault_drill_result{scenario="snapshot-test", result="missing"} == 1
        for: 1h # the time limit of the service and of the CronJob
        labels: { severity: critical }
        annotations:
          summary: 'The test of {{ $labels.location }} has no result. It may have run out of memory.'
      - alert: VaultSnapshotSecretsNotRead
        expr: >
          vault_drill_secrets_verified{scenario="snapshot-test"} == 0
          and ignoring(result) vault_drill_result{result="passed"} == 1
        labels: { severity: warning }
        annotations:
          summary: 'The test of {{ $labels.location }} did not read all secrets. Check its token.'
      # The range remembers a cluster whose metrics have disappeared, while others still report.
      - alert: VaultSnapshotTestOverdue
        expr: >
          time() - max_over_time(vault_drill_run_started_timestamp_seconds{scenario="snapshot-test"}[7d]) > 26 * 3600
          or absent_over_time(vault_drill_result{scenario="snapshot-test"}[26h])
        labels: { severity: warning }
        annotations:
          summary: A daily snapshot test has not reported for 26 hours. Check its timer or CronJob.
