# For `promtool test rules`: the alerts of docs/scheduled that take hours to fire.
rule_files: [../docs/scheduled/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a test that runs for 10 min fires nothing, and a killed one fires
    interval: 1m
    input_series:
      - series: vault_drill_result{scenario="snapshot-test", cluster="slow", result="missing"}
        values: 1x10 stale
      - series: vault_drill_result{scenario="snapshot-test", cluster="killed", result="missing"}
        values: 1x70
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertstate="firing"}', exp_samples: [] }
      - eval_time: 65m
        expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="VaultSnapshotTestUnfinished", cluster="killed"}', value: 1 }]

  - name: a cluster whose metrics have disappeared is overdue, although another one reports
    interval: 1m
    input_series:
      - series: vault_drill_result{scenario="snapshot-test", cluster="other", result="passed"}
        values: 1x1700
      - series: vault_drill_run_started_timestamp_seconds{scenario="snapshot-test", cluster="other"}
        values: 0x1440 86400x260
      - series: vault_drill_run_started_timestamp_seconds{scenario="snapshot-test", cluster="gone"}
        values: 0x60 stale
    promql_expr_test:
      - { eval_time: 25h, expr: ALERTS, exp_samples: [] }
      - eval_time: 27h
        expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="VaultSnapshotTestOverdue", cluster="gone"}', value: 1 }]

  - name: without any metrics, the test is overdue
    interval: 1m
    promql_expr_test:
      - eval_time: 1m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="VaultSnapshotTestOverdue"}', value: 1 }]
