# Our test matrix for the disaster-recovery runbook (RB) and the high-availability design (HLD).
# The audit report reads audit-policy.yaml instead.
# coverage.md is generated from this file. The keys are described in harness/project/requirements.ts.
# Controls are names in tests/cases/controls/case.yaml.

- title: Service recovers from a lost quorum, a sealed cluster, an expired certificate and the deletion of all tenants (RTO)
  source: RB 1
  limit: 30min
  scenarios:
    - quorum-loss:disks-kept
    - quorum-loss:disks-lost
    - quorum-loss:machines-return
    - manual-unseal
    - kms-outage:key-disabled-restart
    - certificate:expired
    - monitoring:no-leader
    - runbook:restore-in-place
  controls: [slow-key-holders, old-volumes-kept]

- title: The cluster is restored from a backup after the loss of all nodes
  source: HLD, total cluster loss
  limit: 15min
  scenarios: [full-restore]
  controls: [slow-restore-of-daily-backup]

- title: A restore loses only the newest writes (RPO), with a backup every 20 min
  source: RB 1
  limit: 1h
  scenarios:
    - full-restore
    - region:failover
    - region:failback
    - runbook:restore-in-place
    - runbook:monthly-drill
    - namespace-lost
    - kubernetes-lost
  controls:
    - oldest-backup-restored
    - slow-restore-of-daily-backup
    - logins-not-repaired
    - open-services-and-no-backup-job
    - pinned-mount-left-alone

- title: Clients are served again when the leader is killed, steps down, freezes or is partitioned from its peers
  source: HLD, leader failure
  limit: 5s
  scenarios:
    - leader-crash
    - step-down:api
    - step-down:stop
    - leader-hangs:frozen
    - network:leader-isolated
    - network:leader-without-peers
    - network:bridge
  controls: [slow-election]

- title: Kubernetes fails over by itself when the leader's host is lost. It does not with the default values of the chart
  source: HLD, production environment
  limit: 90s
  limit-source: regression guard
  scenarios: [host-lost]
  controls: [service-keeps-lost-pod]

- title: In Kubernetes, the pod of the leader is deleted, and clients are served
  source: HLD, production environment
  limit: 10s
  limit-source: regression guard
  scenarios: [pod-deleted]
  controls: [slow-election-of-pods]

- title: In Kubernetes, two hosts are drained at once, and clients are served
  source: HLD, production environment
  limit: 15s
  limit-source: regression guard
  scenarios: [drain:your-values]
  controls: [no-disruption-budget]

- title: Two of five nodes are lost, and the others serve
  source: HLD, scalability; leader failure
  limit: 5s
  scenarios: [node-replacement:two-of-five]
  controls: [three-voters]

- title: A standby is lost, and clients notice nothing
  source: HLD, single node failure
  scenarios: [standby-loss, network:standby-isolated]
  controls: [all-nodes-stopped]

- title: A broken node is replaced in time
  source: RB 4.2
  limit: 15min
  scenarios:
    - node-replacement:standby
    - node-replacement:two-of-five
    - node-replacement:damaged-disk
  controls: [damaged-disk-kept]

- title: A standby with a damaged data file is replaced while the others serve
  source: RB 6.2
  scenarios: [node-replacement:damaged-disk]
  controls: [damaged-disk-kept]

- title: No acknowledged write is lost to one failed node, a network fault or a full disk
  source: HLD, failure scenarios
  scenarios:
    - leader-crash
    - standby-loss
    - network:latency-100ms
    - network:packet-loss
    - network:bandwidth-limit
    - network:leader-without-clients
    - network:one-way
    - disk-full:data-of-leader
  controls: [writes-expire]

- title: A procedure restores writes when the disk of the leader hangs
  source: RB 4.2
  limit: 1min
  limit-source: regression guard
  scenarios: [leader-hangs:disk]
  controls: [hanging-leader-kept]

- title: The second region takes over
  source: RB 6.1, 8.2
  limit: 25min
  scenarios: [region:failover, region:failback]
  controls: [both-regions-open]

- title: DNS sends clients to the second region
  source: RB 6.1, 8.2
  limit: 5min
  scenarios: [region:failover, region:failback]
  controls: [dns-not-changed]

- title: The failover destroys nothing when the second region is not ready
  source: RB 6.1
  scenarios: [region:not-ready]
  controls: [hosts-without-backup]

- title: The second region accepts ten writes in a row, and no step of the failback leaves both regions accepting writes
  source: RB 8.2
  scenarios: [region:failback]
  controls: [both-regions-open]

- title: The procedure of the monthly drill destroys and restores a sandbox. Its RTO is informational
  source: RB 8.1
  scenarios: [runbook:monthly-drill]
  controls: [monthly-drill-destroys-nothing]

- title: Each month, people restore the real staging cluster
  source: RB 8.1
  limit: 30min
  on: staging
  every: month
  scenarios: [watch:restore]

- title: Each quarter, people fail production over to the second region
  source: RB 8.2
  limit: 25min
  on: production
  every: quarter
  scenarios: [watch:restore]

- title: The KMS unseals nodes after a restart
  source: RB 5.1
  scenarios: [quorum-loss:disks-kept, kms-outage:key-disabled-restart]
  controls: [no-kms-seal]

- title: The KMS is unavailable for 5 s, and a running cluster serves
  source: HLD, KMS unavailable
  scenarios: [kms-outage:refused]
  controls: [servers-end-without-kms]

- title: Another node can lead while the KMS refuses connections
  source: HLD, KMS unavailable
  limit: 15s
  limit-source: regression guard
  scenarios: [kms-outage:failover]
  controls: [no-quorum-without-kms]

- title: With a Shamir seal in place of the KMS, key holders unseal the nodes with 3 of 5 key shares
  source: RB 5.2
  limit: 30min
  scenarios: [manual-unseal]
  controls: [two-key-shares, slow-key-holders]

- title: The barrier key is rotated, and nodes are restarted, with no outage longer than a failover
  source: beyond RB 5.3
  scenarios: [runbook:rotate-barrier-key, runbook:rolling-restart]
  controls: [barrier-key-kept, old-leader-not-restarted]

- title: Recovery keys and the KMS key are rotated, and a root token is generated
  source: RB 5.3 for the recovery keys
  scenarios: [runbook:rotate-recovery-keys, runbook:rotate-kms-key, runbook:generate-root-token]
  controls: [new-shares-not-activated, kms-alias-not-moved, no-root-token]

- title: A deleted secret is recovered
  source: RB 6.3
  scenarios: [deleted-secrets:soft-delete, deleted-secrets:tenant]
  controls: [secret-stays-deleted, slow-recovery-of-old-secrets]

- title: The load balancer sends clients to the leader
  source: RB 2
  scenarios: [balancer-lost]
  controls: [balancer-skips-leader]

- title: The load balancer is lost, and restarted
  source: RB 2
  limit: 30s
  limit-source: regression guard
  scenarios: [balancer-lost]
  controls: [balancer-not-restarted]

- title: A backup is made, checked and stored
  source: RB 3.1
  scenarios: [backup-job, runbook:backup]
  controls: [careless-backup-job]

- title: The newest backup is verified
  source: RB 3.3
  scenarios: [snapshot-test-job]
  controls: [oldest-backup-verified]

- title: Cron runs the job from its crontab line, with the interval shortened to 1 min
  source: RB 3.1
  scenarios: [backup-job]
  controls: [careless-backup-job]

- title: The job fails in eight ways, and names the cause of seven. None leaves a bad backup
  source: RB 3.1
  scenarios: [backup-job]
  controls: [careless-backup-job]

- title: Backups can be encrypted with GPG
  source: HLD, backup storage
  scenarios: [backup-job]
  controls: [careless-backup-job]

- title: An upgrade does not begin without a recent backup
  source: RB 3.2
  scenarios: [upgrade:needs-backup]
  controls: [upgrade-takes-any-backup]

- title: An alert fires when no backup was verified for 9 days
  source: RB 3.3
  scenarios: [monitoring:backup-not-verified]
  controls: [late-verification-alert]

- title: >-
    With the lifecycle rules of the backup page, S3 reports an expiry after 90 days for daily backups,
    and after a year for monthly backups
  source: RB 2, 3.1
  scenarios: [backup-job]
  controls: [careless-backup-job]

- title: An alert fires when a node is sealed
  source: RB 7.3
  scenarios: [monitoring:sealed]
  controls: [late-sealed-alert]

- title: An alert fires when a standby lags behind, although it stays in contact
  source: RB 7.1
  scenarios: [monitoring:standby-behind]
  controls: [lag-alert-on-lost-contact, standby-left-behind]

- title: An alert fires for a dead backup job before the RPO is broken
  source: RB 1, 7.3
  scenarios: [monitoring:backup-job-dead, monitoring:backup-never]
  controls: [backup-alert-after-25h, backup-job-not-scheduled]

- title: An alert fires when there is no leader
  source: HLD, alerting rules
  limit: 100s
  scenarios: [monitoring:no-leader]
  controls: [no-leader-alert-without-default]

- title: An alert fires when the p99 latency exceeds 100 ms
  source: RB 7.3
  scenarios: [monitoring:slow]
  controls: [late-latency-alert]

- title: A tenant can read only its own secrets
  source: HLD, access control
  scenarios: [old-backup:tenants, audit-log]
  controls: [open-policy-and-raw-audit-log]

- title: The creation of each test secret reaches the audit logs on another host
  source: HLD, audit logging, log storage
  scenarios: [audit-log]
  controls: [open-policy-and-raw-audit-log]

- title: No secret is readable on a disk, in an audit log or in a backup
  source: HLD, at rest; audit logging
  scenarios: [audit-log]
  controls: [open-policy-and-raw-audit-log]

- title: Each port of each node accepts only TLS 1.3, except the cluster port
  source: HLD, in transit
  scenarios: [listeners]
  controls: [weak-listeners]

- title: A listener can ask clients for a certificate
  source: HLD, in transit
  scenarios: [listeners]
  controls: [weak-listeners]

- title: A full disk loses no data
  source: HLD, storage; audit logging
  scenarios: [disk-full:data-of-leader, disk-full:audit, disk-full:second-audit]
  controls: [writes-expire]

- title: The p99 latency meets the SLO
  source: HLD, load testing
  limit: 50ms
  scenarios: [load-slo:sustained]
  controls: [rate-limit]

- title: The error rate meets the SLO
  source: HLD, load testing
  limit: 0.1%
  scenarios: [load-slo:sustained, load-slo:small]
  controls: [rate-limit]

- title: The SLO is met during a node replacement and a backup, and before and after a failover
  source: HLD, load testing
  scenarios: [load-slo:leader-killed, load-slo:node-replaced, load-slo:backup]
  controls: [rate-limit-after-failover]

- title: Our imitation of the client caches secrets for 5 min, also while Vault is down
  source: HLD, caching strategy
  scenarios: [documents:application]
  controls: [short-cache]

- title: Applications that log in with AppRole work again after a restore and the procedure after-restore
  source: RB 1, Business Impact; HLD, access control
  scenarios: [applications:repaired]
  controls: [no-redeploy, no-unlock]

# Not tested. audit-policy.yaml has those that an auditor asks about.

- title: Docker Compose starts a development cluster of three nodes
  source: HLD, development environment
  not-tested: no scenario uses `compose/compose.yaml`; `./drill test compose.contract` starts it with look-alikes of the public images, and measures a failover

- title: Key shares are stored in AWS Secrets Manager
  source: RB 9.1
  not-tested: vault-drill stores them there itself
  scenarios: [runbook:rotate-recovery-keys]

- title: Reads, writes and lists have limits of their own, from 5 to 200 ms
  source: HLD, latency targets; acceptance criteria
  not-tested: the numbers are informational, and fail no run
  scenarios: [documents:latency-targets]

- title: Nodes use only TLS 1.3 with each other
  source: HLD, in transit
  not-tested: the cluster port of Vault 2.0.1 also agrees to TLS 1.2, whatever `tls_min_version` says

- title: An alert fires when memory is low
  source: RB 7.1
  not-tested: only a promtool test fires VaultMemoryPressure; no scenario does

- title: "1,000 writes and 10,000 reads a second"
  source: HLD, scalability
  not-tested: it sends up to 1,440 requests a second
  scenarios: [load-slo:limits]

- title: A recovered key works at the exchange
  source: RB 6.3
  not-tested: no drill calls an exchange; the recovered secrets are only compared

- title: A backup is made daily, so the RPO of a total loss is 24 h
  source: RB 3.1; HLD, total cluster loss
  not-tested: the drills assume a backup every 20 min; the RPO of a daily backup is informational
  scenarios: [full-restore]

- title: A backup is made before each change of the configuration or of a policy
  source: RB 3.2
  not-tested: a duty of people; only the upgrade checks for a backup

- title: A restore repairs data that is corrupt on all nodes
  source: RB 6.2
  not-tested: the drills damage the data file of one node, or destroy all nodes

- title: Terraform provisions the hosts, and systemd runs the servers
  source: RB 4.1, 6.1, 9.2
  not-tested: both programs are stubs in the sandbox

- title: A table in PostgreSQL lists the credentials of each tenant
  source: HLD, Vault metadata
  not-tested: it checks only that a restore's orphaned rows and secrets are named, with a table of our own
  scenarios: [old-backup:tenants]

- title: Applications log in with a Kubernetes ServiceAccount
  source: HLD, access control
  not-tested: it checks one login, and has no negative control
  scenarios: [documents:kubernetes]

- title: An alert fires when the p99 latency exceeds 50 ms
  source: HLD, alerting rules
  not-tested: the built-in rule has RB's threshold of 100 ms

- title: Standbys serve reads, and a cluster has up to seven nodes
  source: HLD, scalability
  not-tested: standbys serve reads only in OpenBao, and the project's drills have three or five nodes
