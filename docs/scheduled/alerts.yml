groups:
  - name: vault-snapshot-test
    rules:
      - alert: VaultSnapshotTestFailed
        expr: vault_drill_result{scenario="snapshot-test", result!="passed"} == 1
        labels: { severity: critical }
        annotations:
          summary: 'The result of the last snapshot test is "{{ $labels.result }}". Read its log.'
      - alert: VaultSnapshotTestOverdue
        expr: >
          time() - vault_drill_run_started_timestamp_seconds{scenario="snapshot-test"} > 26 * 3600
          or absent(vault_drill_result{scenario="snapshot-test"})
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The daily snapshot test has not reported a result. Check its timer or CronJob.
