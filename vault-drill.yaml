# yaml-language-server: $schema=./vault-drill.schema.json
#
# The project of this checkout: a trading platform. Its numbers come from a disaster-recovery
# runbook (RB) and a high-availability design (HLD). For your own system: vault-drill init

# HLD leaves Raft at its defaults, where a failover takes about 10 s and misses HLD's own 5 s. This
# is our correction (HLD-08); "vault-drill run documents:raft-timing" shows the design without it.
server:
  raft:
    performance-multiplier: 1 # default: 5
    autopilot-interval: 500ms # a new node votes sooner than with the defaults of 10 s and 2 s

site:
  address: https://vault.alphapulse.io:8200
  # RB gives no timing for HAProxy's health check, whose defaults add 2 to 4 s to a failover. This is
  # the second half of our correction of HLD-08.
  health-check:
    interval: 500ms
    fast-interval: 200ms
    down-interval: 200ms
    timeout: 900ms
    fall: 2
    rise: 1
    close-connections: true
  kms-alias: alias/alphapulse-vault-unseal
  incident-commander: Engineering Manager, by phone
  operator: DevOps rotation, by PagerDuty

backups:
  location: s3://alphapulse-vault-backups/
  # The daily job of RB 3.1 cannot meet the RPO; see below. This one meets it even if the newest
  # backup is damaged.
  every: 20min

objectives:
  rto: { limit: 30min, source: RB 1 }
  rpo: { limit: 1h, source: RB 1 }
  failover: { limit: 5s, source: "HLD, leader failure" }
  latency: { p99: 50ms, errors: 0.1%, source: "HLD, load testing" }
  overrides:
    - scenarios: [full-restore]
      rto: { limit: 15min, source: "HLD, complete cluster loss" }
    - scenarios: [region:failover, region:failback]
      rto: { limit: 25min, source: "RB 6.1, 8.2" }
      dns: { limit: 5min, source: "RB 6.1, 8.2" }
    - target: production
      rto: { limit: 25min, source: RB 8.2 }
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

    # No document has these limits. They make a regression visible long before the RTO would, and
    # are no rows of the audit report.
    - scenarios: [full-restore]
      automated-rto: { limit: 90s, source: &guard regression guard }
    - scenarios: [region:failover, region:failback]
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
    - scenarios: [monitoring:no-leader]
      rto-after-alert: { limit: 1min, source: *guard }
    - scenarios: [kms-outage:failover, drain:your-values, upgrade:cannot-lead]
      failover: { limit: 15s, source: *guard }
    - scenarios: [audit-log]
      failover: { limit: 1min, source: *guard }
    - scenarios: [large:restore]
      automated-rto: { limit: 12min, source: *guard }
    - scenarios: [host-lost]
      failover: { limit: 90s, source: *guard }
    - scenarios: [full-restore, namespace-lost, kubernetes-lost]
      target: kubernetes
      automated-rto: { limit: 3min, source: *guard }
    # After the election, the new leader labels its pod, and kube-proxy follows the Service.
    - target: kubernetes
      failover: { limit: 10s, source: *guard }

# For "watch": people run the drills of RB 8.1 and 8.2 on these clusters. The addresses are invented.
clusters:
  staging:
    address: https://vault.staging.example.com:8200
    path: secret/vault-drill
    nodes:
      vault-1: https://vault-1.staging.example.com:8200
      vault-2: https://vault-2.staging.example.com:8200
      vault-3: https://vault-3.staging.example.com:8200
  production:
    address: https://vault.example.com:8200
    path: secret/vault-drill
    canary: secret/canary # dates the backup in the second region
    nodes: # of the first region
      vault-1: https://vault-1.example.com:8200
      vault-2: https://vault-2.example.com:8200
      vault-3: https://vault-3.example.com:8200

requirements: trading-platform/audit-policy.yaml

scenarios: [trading-platform]
