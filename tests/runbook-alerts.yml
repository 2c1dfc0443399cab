# Unit tests for the timing of runbook/alerts.yml. monitoring.contract.test.ts runs them with promtool.
# Time starts at 0, so a success timestamp of 60 is 1 min old after 2 min.
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: nothing fires while the cluster is healthy
    interval: 15s
    input_series:
      - { series: 'up{job="vault",instance="vault-1"}', values: 1x120 }
      - { series: 'up{job="vault",instance="vault-2"}', values: 1x120 }
      - { series: 'vault_core_unsealed{instance="vault-1"}', values: 1x120 }
      - { series: 'vault_core_unsealed{instance="vault-2"}', values: 1x120 }
      - { series: 'vault_core_active{instance="vault-1"}', values: 1x60 0x60 }
      - { series: 'vault_core_active{instance="vault-2"}', values: 0x61 1x59 }
      - { series: 'vault_core_handle_request{quantile="0.99"}', values: 20x120 }
      - { series: 'vault_raft_leader_lastContact{quantile="0.99"}', values: 80x120 }
      - { series: vault_canary_success_timestamp, values: 0+15x120 }
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-1"}', values: 0+90000x120 }
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-2"}', values: -90000+90000x120 }
      - { series: vault_backup_success_timestamp, values: 0x79 1200x40 }
      - { series: 'vault_drill_run_started_timestamp_seconds{scenario="snapshot-test"}', values: 0x120 }
    promql_expr_test:
      - { eval_time: 30m, expr: 'ALERTS{alertstate="firing"}' }

  - name: a node is sealed, 1 min after the start
    interval: 15s
    input_series:
      - { series: 'up{job="vault",instance="vault-1"}', values: 1x20 }
      - { series: 'vault_core_unsealed{instance="vault-1"}', values: 1x3 0x16 }
    promql_expr_test: &sealed-or-down
      - { eval_time: 1m45s, expr: &sealed 'group by (alertname) (ALERTS{alertname="VaultSealedOrDown",alertstate="firing"})' }
      - { eval_time: 2m, expr: *sealed, exp_samples: [{ labels: '{alertname="VaultSealedOrDown"}', value: 1 }] }

  - name: a node is sealed, and its metric expires
    interval: 15s
    input_series:
      - { series: 'up{job="vault",instance="vault-1"}', values: 1x20 }
      - { series: 'vault_core_unsealed{instance="vault-1"}', values: 1x3 stale }
    promql_expr_test: *sealed-or-down

  - name: a node is down
    interval: 15s
    input_series:
      - { series: 'up{job="vault",instance="vault-1"}', values: 1x3 0x16 }
      - { series: 'vault_core_unsealed{instance="vault-1"}', values: 1x3 stale }
    promql_expr_test: *sealed-or-down

  - name: there is no leader
    interval: 15s
    input_series:
      - { series: 'vault_core_active{instance="vault-1"}', values: 1x3 0x16 }
      - { series: 'vault_core_active{instance="vault-2"}', values: 0x20 }
    promql_expr_test: &no-leader
      - { eval_time: 1m45s, expr: &leaderless 'group by (alertname) (ALERTS{alertname="VaultNoLeader",alertstate="firing"})' }
      - { eval_time: 2m, expr: *leaderless, exp_samples: [{ labels: '{alertname="VaultNoLeader"}', value: 1 }] }

  - name: all nodes are unreachable
    interval: 15s
    input_series:
      - { series: 'vault_core_active{instance="vault-1"}', values: 1x3 stale }
    promql_expr_test: *no-leader

  - name: the last write was acknowledged after 1 min
    interval: 15s
    input_series:
      - { series: vault_canary_success_timestamp, values: 0+15x4 60x15 }
    promql_expr_test:
      - { eval_time: 2m15s, expr: &canary 'group by (alertname) (ALERTS{alertname="VaultWritesFail",alertstate="firing"})' }
      - { eval_time: 2m30s, expr: *canary, exp_samples: [{ labels: '{alertname="VaultWritesFail"}', value: 1 }] }

  - name: each scrape finds a write of 5 s ago, and the rules are evaluated 14 s after the scrape
    interval: 1s
    input_series:
      - { series: vault_canary_success_timestamp, values: _ -4 _x14 11 _x14 26 _x14 41 _x14 56 _x14 71 }
    promql_expr_test:
      - { eval_time: 1m30s, expr: *canary }

  - name: p99 latency is high from the second minute on
    interval: 15s
    input_series:
      - { series: 'vault_core_handle_request{quantile="0.99"}', values: 20x3 101x30 }
      - { series: 'vault_raft_leader_lastContact{quantile="0.99"}', values: 80x3 1001x30 }
    promql_expr_test:
      - { eval_time: 1m45s, expr: &slow 'group by (alertname) (ALERTS{alertname=~"VaultSlowRequests|VaultReplicationLag",alertstate="firing"})' }
      - { eval_time: 2m, expr: *slow, exp_samples: [{ labels: '{alertname="VaultReplicationLag"}', value: 1 }] }
      - { eval_time: 5m45s, expr: *slow, exp_samples: [{ labels: '{alertname="VaultReplicationLag"}', value: 1 }] }
      - eval_time: 6m
        expr: *slow
        exp_samples:
          - { labels: '{alertname="VaultReplicationLag"}', value: 1 }
          - { labels: '{alertname="VaultSlowRequests"}', value: 1 }

  - name: a standby applies nothing after 1 min, and another one is sealed
    interval: 15s
    input_series:
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-1"}', values: 100+3x20 }
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-2"}', values: 100+3x4 112x15 }
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-3"}', values: 100x20 }
      - { series: 'vault_core_unsealed{instance="vault-1"}', values: 1x20 }
      - { series: 'vault_core_unsealed{instance="vault-2"}', values: 1x20 }
      - { series: 'vault_core_unsealed{instance="vault-3"}', values: 0x20 }
    promql_expr_test:
      - { eval_time: 2m30s, expr: &behind 'group by (instance) (ALERTS{alertname="VaultStandbyBehind",alertstate="firing"})' }
      - { eval_time: 2m45s, expr: *behind, exp_samples: [{ labels: '{instance="vault-2"}', value: 1 }] }

  - name: no standby is behind in an idle cluster
    interval: 15s
    input_series:
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-1"}', values: 100x20 }
      - { series: 'vault_raft_storage_stats_applied_index{instance="vault-2"}', values: 100x20 }
      - { series: 'vault_core_unsealed{instance="vault-1"}', values: 1x20 }
      - { series: 'vault_core_unsealed{instance="vault-2"}', values: 1x20 }
    promql_expr_test:
      - { eval_time: 5m, expr: *behind }

  - name: the Pushgateway loses the metric of the backup after 1 min
    interval: 15s
    input_series:
      - { series: vault_backup_success_timestamp, values: 0x3 stale }
    promql_expr_test:
      - { eval_time: 1m45s, expr: &lost 'group by (alertname) (ALERTS{alertname="VaultBackupTooOld",alertstate="firing"})' }
      - { eval_time: 2m, expr: *lost, exp_samples: [{ labels: '{alertname="VaultBackupTooOld"}', value: 1 }] }

  - name: the last backup is 20 min old at the start, and the last verification almost 8 days
    interval: 15s
    input_series:
      - { series: vault_backup_success_timestamp, values: -1200x30 }
      - { series: 'vault_drill_run_started_timestamp_seconds{scenario="snapshot-test"}', values: -691140x30 }
    promql_expr_test:
      - { eval_time: 6m, expr: &backup 'group by (alertname) (ALERTS{alertname=~"VaultBackup.*",alertstate="firing"})' }
      - eval_time: 6m15s
        expr: *backup
        exp_samples:
          - { labels: '{alertname="VaultBackupNotVerified"}', value: 1 }
          - { labels: '{alertname="VaultBackupTooOld"}', value: 1 }

  - name: no job has ever succeeded
    interval: 15s
    promql_expr_test:
      - eval_time: 1m
        expr: &never 'group by (alertname) (ALERTS{alertname=~"VaultBackup.*|VaultWrites.*",alertstate="firing"})'
        exp_samples:
          - { labels: '{alertname="VaultBackupTooOld"}', value: 1 }
          - { labels: '{alertname="VaultWritesFail"}', value: 1 }
      - eval_time: 5m
        expr: *never
        exp_samples:
          - { labels: '{alertname="VaultBackupNotVerified"}', value: 1 }
          - { labels: '{alertname="VaultBackupTooOld"}', value: 1 }
          - { labels: '{alertname="VaultWritesFail"}', value: 1 }

  - name: a verification fails, and the next one succeeds
    interval: 15s
    input_series:
      - { series: 'vault_drill_result{scenario="snapshot-test", result="failed"}', values: 0 0 1 1 0 }
    promql_expr_test:
      - { eval_time: 15s, expr: &failed 'group by (alertname) (ALERTS{alertname="VaultBackupVerificationFailed",alertstate="firing"})' }
      - { eval_time: 30s, expr: *failed, exp_samples: [{ labels: '{alertname="VaultBackupVerificationFailed"}', value: 1 }] }
      - { eval_time: 1m, expr: *failed }

  - name: a snapshot test begins, and is killed
    interval: 1m
    input_series:
      - { series: 'vault_drill_result{scenario="snapshot-test", result="missing"}', values: 1x70 }
    promql_expr_test:
      - { eval_time: 59m, expr: &killed 'group by (alertname) (ALERTS{alertname=~"VaultBackup.*Verif.*",alertstate="firing"})' }
      - { eval_time: 61m, expr: *killed, exp_samples: [{ labels: '{alertname="VaultBackupVerificationFailed"}', value: 1 }] }

  - name: one server has a large heap, and another one long GC pauses
    interval: 1m
    input_series:
      - { series: 'vault_runtime_alloc_bytes{instance="a"}', values: 7e9 7e9 7e9 }
      - { series: 'vault_runtime_alloc_bytes{instance="b"}', values: 6e9 6e9 6e9 }
      - { series: 'vault_runtime_gc_pause_ns{instance="c",quantile="0.99"}', values: 6e8 6e8 6e8 }
    promql_expr_test:
      - { eval_time: 1m, expr: &memory 'group by (instance) (ALERTS{alertname="VaultMemoryPressure",alertstate="firing"})' }
      - { eval_time: 2m, expr: *memory, exp_samples: [{ labels: '{instance="a"}', value: 1 }, { labels: '{instance="c"}', value: 1 }] }
