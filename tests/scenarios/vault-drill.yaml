# yaml-language-server: $schema=../../vault-drill.schema.json
#
# Every scenario of this repository. Those in this folder test the harness or the built-in runbook:
#   vault-drill run interrupted:replace-node --project tests/scenarios
# The limits include those of the example project. project.test.ts keeps the two files in step.

scenarios: [../../trading-platform, .]

applications:
  shop:
    compose: ../../scenarios/applications/agent-token-file/compose.yaml
    setup: ../../scenarios/applications/setup.sh
    scenarios: [applications:after-restore]

site:
  health-check:
    interval: 500ms
    fast-interval: 200ms
    down-interval: 200ms
    timeout: 900ms
    fall: 2
    rise: 1
    close-connections: true
  address: https://vault.alphapulse.io:8200
  kms-alias: alias/alphapulse-vault-unseal

backups:
  location: s3://alphapulse-vault-backups/
  every: 20min

objectives:
  rto: { limit: 30min, source: RB 1 }
  rpo: { limit: 1h, source: RB 1 }
  failover: { limit: 5s, source: "HLD, leader failure" }
  latency: { p99: 50ms, errors: 0.1%, source: "HLD, load testing" }
  overrides:
    - scenarios: [full-restore]
      rto: { limit: 15min, source: "HLD, complete cluster loss" }
    - scenarios: [region:failover, region:replication-lag, region:failback]
      rto: { limit: 25min, source: "RB 6.1, 8.2" }
      dns: { limit: 5min, source: "RB 6.1, 8.2" }
    - scenarios: [node-replacement]
      repair-time: { limit: 15min, source: RB 4.2 }
    - scenarios: [load-slo:sustained]
      # HLD's load test sends no lists, and only the p99 of all its requests decides.
      latency:
        rate: 180
        read: 20ms
        write: 50ms
        source: &targets HLD, latency targets
        informational: true
    - scenarios: [load-slo:limits]
      latency: { read: 20ms, write: 50ms, list: 100ms, source: *targets, informational: true }

    # Numbers of the documents that no cluster can meet.
    - scenarios: [leader-crash]
      failover: { limit: 1s, source: "HLD, leader failure", informational: true }
    - scenarios: [full-restore]
      rpo: { limit: 1h, source: RB 3.1, informational: true }
      backup-every: 24h

    # No document has these limits. They make a regression visible long before the RTO would.
    - scenarios: [full-restore]
      automated-rto: { limit: 90s, source: &guard regression guard }
    - scenarios: [region:failover, region:replication-lag, region:failback]
      automated-rto: { limit: 4min, source: *guard }
    # 30 s beside a busy neighbour can miss the 50 ms, which load-slo:sustained enforces.
    - scenarios: [load-slo:small]
      latency: { p99: 200ms, source: *guard }
    - scenarios: [old-backup]
      rto: { limit: 15min, source: *guard }
    - scenarios: [applications:repaired]
      application: { limit: 30s, source: *guard }
    - scenarios: [audit-blocked, leader-hangs:disk]
      automated-rto: { limit: 1min, source: *guard }
    - scenarios: [balancer-lost]
      automated-rto: { limit: 30s, source: *guard }
    - scenarios:
        [disk-full:data-of-leader, disk-full:audit, network:leader-without-clients, network:one-way]
      automated-rto: { limit: 20s, source: *guard }
    - scenarios: [monitoring:no-leader, monitoring:disk-hangs]
      rto-after-alert: { limit: 1min, source: *guard }
    - scenarios:
        [kms-outage:failover, drain:your-values, known-bug:old-cannot-lead, upgrade:cannot-lead]
      failover: { limit: 15s, source: *guard }
    - scenarios: [audit-log]
      failover: { limit: 1min, source: *guard }
    - scenarios: [large:entities]
      automated-rto: { limit: 2min, source: *guard }
    - scenarios: [large:restore, large:many-secrets, large:expired-leases]
      automated-rto: { limit: 12min, source: *guard }
    - scenarios: [host-lost]
      failover: { limit: 90s, source: *guard }
    - scenarios: [full-restore, namespace-lost, kubernetes-lost]
      target: kubernetes
      automated-rto: { limit: 3min, source: *guard }
    # After the election, the new leader labels its pod, and kube-proxy follows the Service.
    - target: kubernetes
      failover: { limit: 10s, source: *guard }

server:
  raft: { performance-multiplier: 1, autopilot-interval: 500ms }
