import { formatMs, hours, minutes, seconds } from '../lib/time.ts'

// The objectives of the two source documents. docs/coverage.md is generated from them by
// harness/selftest/coverage.test.ts.

type Documented = {
  readonly promise: string
  /** `RB 4.1` */
  readonly from: string
}

/** A promise that scenarios enforce. */
export type Tested = Documented & {
  readonly limit?: Limit
  readonly testedBy: readonly [string, ...string[]]
  /** Names in `harness/selftest/controls.ts`. Each makes one of these scenarios fail. */
  readonly controls: readonly string[]
}

/** A time, which `isOurs` where no document has it, or a share of requests from 0 to 1. */
type Limit = { readonly ms: number; readonly isOurs?: true } | { readonly share: number }

type Untested = Documented & {
  /** What comes nearest to a test, or why there is none. */
  readonly nearest: string
  /** They concern it, but would pass if it were broken. */
  readonly scenarios?: readonly string[]
}

/** `15 min`, `30 s, ours`, `0.1 %`. */
export const describeLimit = (limit: Limit): string =>
  'share' in limit
    ? `${100 * limit.share} %`
    : `${formatMs(limit.ms)}${limit.isOurs ? ', ours' : ''}`

export const TESTED: readonly Tested[] = [
  {
    promise: 'Service is back after any disaster (RTO)',
    limit: { ms: minutes(30) },
    from: 'RB 1',
    testedBy: [
      'quorum-loss:disks-kept',
      'quorum-loss:disks-lost',
      'quorum-loss:three-of-five',
      'manual-unseal',
      'kms-outage:key-disabled-restart',
      'certificate:expired',
      'monitoring:no-leader',
      'runbook:restore-in-place',
    ],
    controls: ['slow-key-holders'],
  },
  {
    promise: 'All nodes are lost, and come back from the backup',
    limit: { ms: minutes(15) },
    from: 'HLD, total cluster loss',
    testedBy: ['full-restore'],
    controls: ['slow-restore-of-daily-backup'],
  },
  {
    promise:
      'A restore loses only the newest writes (RPO), with the backup interval that values.env states',
    limit: { ms: hours(1) },
    from: 'RB 1',
    testedBy: [
      'full-restore',
      'region:failover',
      'region:replication-lag',
      'region:failback',
      'runbook:restore-in-place',
      'runbook:monthly-drill',
    ],
    controls: ['slow-restore-of-daily-backup'],
  },
  {
    promise: 'The leader is lost, and another one serves',
    limit: { ms: seconds(5) },
    from: 'HLD, leader failure',
    testedBy: [
      'leader-crash',
      'step-down:api',
      'step-down:stop',
      'leader-hangs:frozen',
      'network:leader-isolated',
      'network:leader-without-peers',
      'network:bridge',
      'node-replacement:leader',
      'node-sealed',
    ],
    controls: ['slow-election'],
  },
  {
    promise:
      'In Kubernetes, the machine of the leader is lost, and clients are served without a person. It fails with the default values of the chart (HLD-23)',
    limit: { ms: seconds(90), isOurs: true },
    from: 'HLD, production environment',
    testedBy: ['host-lost'],
    controls: ['service-keeps-lost-pod'],
  },
  {
    promise: 'In Kubernetes, the leader is cut off, and a procedure brings the clients back',
    limit: { ms: minutes(1), isOurs: true },
    from: 'HLD, production environment',
    testedBy: ['leader-partitioned'],
    controls: ['cut-off-pod-kept'],
  },
  {
    promise: 'In Kubernetes, the leader crashes or its pod is deleted, and clients are served',
    limit: { ms: seconds(10), isOurs: true },
    from: 'HLD, production environment',
    testedBy: ['leader-killed', 'pod-deleted'],
    controls: ['pod-starts-late'],
  },
  {
    promise: 'In Kubernetes, two machines are drained at once, and clients are served',
    limit: { ms: seconds(15), isOurs: true },
    from: 'HLD, production environment',
    testedBy: ['drain:your-values'],
    controls: ['no-disruption-budget'],
  },
  {
    promise: 'In Kubernetes, the disk of a standby is lost or damaged, and clients notice nothing',
    from: 'HLD, production environment',
    testedBy: ['disk-lost', 'disk-damaged'],
    controls: ['all-pods-deleted'],
  },
  {
    promise: 'Two of five nodes are lost, and the others serve',
    limit: { ms: seconds(5) },
    from: 'HLD, scalability; leader failure',
    testedBy: ['node-replacement:two-of-five'],
    controls: ['three-voters'],
  },
  {
    promise: 'A standby is lost, and clients notice nothing',
    from: 'HLD, single node failure',
    testedBy: ['standby-loss', 'network:standby-isolated'],
    controls: ['all-nodes-stopped'],
  },
  {
    promise: 'A broken node is replaced while the others serve',
    limit: { ms: minutes(15) },
    from: 'RB 4.2',
    testedBy: [
      'node-replacement:standby',
      'node-replacement:leader',
      'node-replacement:two-of-five',
      'node-replacement:damaged-disk',
    ],
    controls: ['damaged-disk-kept'],
  },
  {
    promise: 'Damaged data of one node is repaired',
    from: 'RB 6.2',
    testedBy: ['node-replacement:damaged-disk'],
    controls: ['damaged-disk-kept'],
  },
  {
    promise: 'Without a restore no acknowledged write is lost',
    from: 'HLD, failure scenarios',
    testedBy: [
      'leader-crash',
      'standby-loss',
      'each-node-leads',
      'network:latency-100ms',
      'network:packet-loss',
      'network:bandwidth-limit',
      'network:leader-without-clients',
      'network:one-way',
      'disk-full:data-of-leader',
    ],
    controls: ['writes-expire'],
  },
  {
    promise: 'Writes work again when the disk of the leader hangs',
    limit: { ms: minutes(1), isOurs: true },
    from: 'RB 4.2',
    testedBy: ['leader-hangs:disk'],
    controls: ['hanging-leader-kept'],
  },
  {
    promise: 'The second region takes over',
    limit: { ms: minutes(25) },
    from: 'RB 6.1, 8.2',
    testedBy: ['region:failover', 'region:replication-lag', 'region:failback'],
    controls: ['both-regions-open'],
  },
  {
    promise: 'DNS sends clients there',
    limit: { ms: minutes(5) },
    from: 'RB 6.1, 8.2',
    testedBy: ['region:failover', 'region:replication-lag', 'region:failback'],
    controls: ['dns-not-changed'],
  },
  {
    promise: 'The failover destroys nothing when the second region is not ready',
    from: 'RB 6.1',
    testedBy: ['region:not-ready'],
    controls: ['machines-without-backup'],
  },
  {
    promise:
      'The quarterly drill: ten calls are answered there, and the failback never leaves both regions open',
    from: 'RB 8.2',
    testedBy: ['region:failback'],
    controls: ['both-regions-open'],
  },
  {
    promise: 'The monthly drill restores a staging cluster',
    from: 'RB 8.1',
    testedBy: ['runbook:monthly-drill'],
    controls: ['monthly-drill-destroys-nothing'],
  },
  {
    promise: 'The KMS unseals nodes after a restart',
    from: 'RB 5.1',
    testedBy: ['kms-outage:restart', 'quorum-loss:disks-kept'],
    controls: ['no-kms-seal'],
  },
  {
    promise: 'The KMS is unavailable for 5 s, and a running cluster serves',
    from: 'HLD, KMS unavailable',
    testedBy: ['kms-outage:refused'],
    controls: ['servers-end-without-kms'],
  },
  {
    promise: 'Another node can lead while the KMS refuses connections',
    limit: { ms: seconds(15), isOurs: true },
    from: 'HLD, KMS unavailable',
    testedBy: ['kms-outage:failover'],
    controls: ['no-quorum-without-kms'],
  },
  {
    promise: 'People unseal nodes with 3 of 5 key shares',
    limit: { ms: minutes(30) },
    from: 'RB 5.2',
    testedBy: ['manual-unseal'],
    controls: ['two-key-shares', 'slow-key-holders'],
  },
  {
    promise: 'The barrier key is rotated, and nodes are restarted, while the cluster serves',
    from: 'RB 5.3',
    testedBy: ['runbook:rotate-barrier-key', 'runbook:rolling-restart'],
    controls: ['barrier-key-kept', 'old-leader-not-restarted'],
  },
  {
    promise: 'A deleted secret comes back',
    from: 'RB 6.3',
    testedBy: ['deleted-secrets:soft-delete', 'deleted-secrets:tenant'],
    controls: ['secret-stays-deleted'],
  },
  {
    promise: 'The load balancer sends clients to the leader',
    from: 'RB 2',
    testedBy: ['balancer-lost'],
    controls: ['balancer-takes-standbys'],
  },
  {
    promise: 'The balancer is lost, and restarted',
    limit: { ms: seconds(30), isOurs: true },
    from: 'RB 2',
    testedBy: ['balancer-lost'],
    controls: ['balancer-not-restarted'],
  },
  {
    promise: 'A backup is made, checked and stored',
    from: 'RB 3.1',
    testedBy: ['backup-job', 'runbook:backup'],
    controls: ['careless-backup-job'],
  },
  {
    promise: 'Cron makes the backups',
    from: 'RB 3.1',
    testedBy: ['backup-job'],
    controls: ['careless-backup-job'],
  },
  {
    promise: 'The job names eight kinds of failure, and none leaves a bad backup',
    from: 'RB 3.1',
    testedBy: ['backup-job'],
    controls: ['careless-backup-job'],
  },
  {
    promise: 'Backups can be encrypted with GPG',
    from: 'HLD, backup storage',
    testedBy: ['backup-job'],
    controls: ['careless-backup-job'],
  },
  {
    promise: 'An upgrade does not begin without a recent backup',
    from: 'RB 3.2',
    testedBy: ['upgrade:needs-backup'],
    controls: ['upgrade-takes-any-backup'],
  },
  {
    promise: 'An alert tells that no backup was verified for 8 days',
    from: 'RB 3.3',
    testedBy: ['monitoring:backup-not-verified'],
    controls: ['late-verification-alert'],
  },
  {
    promise: 'Backups stay for 90 days, those of each month for a year, copies for 7 days',
    from: 'RB 2, 3.1',
    testedBy: ['backup-job'],
    controls: ['careless-backup-job'],
  },
  {
    promise: 'An alert tells that a node is sealed',
    from: 'RB 7.3',
    testedBy: ['monitoring:sealed', 'monitoring:alertmanager-restarts'],
    controls: ['late-sealed-alert'],
  },
  {
    promise: 'An alert tells that nobody leads',
    limit: { ms: seconds(100) },
    from: 'HLD, alerting rules',
    testedBy: ['monitoring:no-leader'],
    controls: ['no-leader-alert-without-default'],
  },
  {
    promise: 'An alert tells that requests are slow',
    from: 'RB 7.3',
    testedBy: ['monitoring:slow'],
    controls: ['late-latency-alert'],
  },
  {
    promise: 'A tenant can read only its own secrets',
    from: 'HLD, access control',
    testedBy: ['old-backup:nodes-lost', 'audit-log'],
    controls: ['open-policy-and-raw-audit-log'],
  },
  {
    promise: 'Each write is in the audit logs, and they are sent to another host',
    from: 'HLD, audit logging, log storage',
    testedBy: ['audit-log'],
    controls: ['open-policy-and-raw-audit-log'],
  },
  {
    promise: 'No secret is readable on a disk, in an audit log or in a backup',
    from: 'HLD, at rest; audit logging',
    testedBy: ['audit-log'],
    controls: ['open-policy-and-raw-audit-log'],
  },
  {
    promise: 'Each port of each node accepts only TLS 1.3, except the cluster port',
    from: 'HLD, in transit',
    testedBy: ['certificate:renewed'],
    controls: ['weak-listeners'],
  },
  {
    promise: 'A listener can ask clients for a certificate',
    from: 'HLD, in transit',
    testedBy: ['certificate:renewed'],
    controls: ['weak-listeners'],
  },
  {
    promise: 'A full disk loses no data',
    from: 'HLD, storage; audit logging',
    testedBy: ['disk-full:data-of-leader', 'disk-full:audit', 'disk-full:second-audit'],
    controls: ['writes-expire'],
  },
  {
    promise: '99 % of requests are fast',
    limit: { ms: 50 },
    from: 'HLD, load testing',
    testedBy: ['load-slo:sustained', 'load-slo:small'],
    controls: ['rate-limit'],
  },
  {
    promise: 'Few requests fail',
    limit: { share: 0.001 },
    from: 'HLD, load testing',
    testedBy: ['load-slo:sustained', 'load-slo:small'],
    controls: ['rate-limit'],
  },
  {
    promise:
      'Both limits hold before and after a failover, a node replacement and a backup. During an outage, the numbers are informational',
    from: 'HLD, load testing',
    testedBy: ['load-slo:leader-killed', 'load-slo:node-replaced', 'load-slo:backup'],
    controls: ['rate-limit-after-failover'],
  },
  {
    promise: 'Applications keep secrets for 5 min, also while Vault is down',
    from: 'HLD, caching strategy',
    testedBy: ['documents:application'],
    controls: ['short-cache'],
  },
]

export const UNTESTED: readonly Untested[] = [
  {
    promise: 'Recovery keys and the KMS key are rotated, and a root token is generated',
    from: 'RB 5.3',
    nearest: 'the procedures run, but nothing checks their result',
    scenarios: [
      'runbook:rotate-recovery-keys',
      'runbook:rotate-kms-key',
      'runbook:generate-root-token',
    ],
  },
  {
    promise: 'Key shares lie in AWS Secrets Manager',
    from: 'RB 9.1',
    nearest: 'vault-drill stores them there itself',
    scenarios: ['runbook:audit-key-custody'],
  },
  {
    promise: 'The newest backup is verified each week',
    from: 'RB 3.3',
    nearest: 'the procedure runs once, and nothing checks its result',
    scenarios: ['runbook:verify-backup'],
  },
  {
    promise: 'An alert tells that a standby lags behind',
    from: 'RB 7.1',
    nearest: 'the rule sees lost contact, not a Raft index that falls behind',
    scenarios: ['monitoring:lag'],
  },
  {
    promise: 'An alert tells that the last backup is too old',
    from: 'RB 7.3',
    nearest: 'the rule fires after 25 h, and the RPO is 1 h',
    scenarios: ['monitoring:backup-too-old', 'monitoring:backup-never'],
  },
  {
    promise: 'Reads, writes and lists have limits of their own, from 5 to 200 ms',
    from: 'HLD, latency targets; acceptance criteria',
    nearest: 'the numbers are informational, and fail no run',
    scenarios: ['load-slo:limits'],
  },
  {
    promise: 'Nodes use only TLS 1.3 with each other',
    from: 'HLD, in transit',
    nearest:
      'the cluster port of Vault 2.0.1 also agrees to TLS 1.2, whatever `tls_min_version` says',
  },
  {
    promise: 'Vault is available 99.9 % of the time',
    from: 'RB 1',
    nearest: '`./drill evidence coverage` compares recovery times with the 43 min of a month',
  },
  {
    promise: 'Backups are encrypted in the bucket',
    from: 'RB 2, 3.1',
    nearest: 'LocalStack takes the option, and encrypts nothing',
  },
  {
    promise: 'S3 copies backups to the second region',
    from: 'RB 6.1',
    nearest: 'vault-drill copies them itself',
  },
  {
    promise: 'No request fails during a region failover',
    from: 'RB 8.2',
    nearest: 'no cluster can keep it: clients wait until the second region serves',
  },
  {
    promise: 'A restore needs no manual work',
    from: 'RB 8.1',
    nearest: 'no procedure can keep it: people decide',
  },
  {
    promise: 'Keys lie in 1Password, and on a USB drive in a safe',
    from: 'RB 9.1',
    nearest: 'nothing',
  },
  {
    promise: 'An alert tells that memory is short',
    from: 'RB 7.1',
    nearest: 'no rule has it',
  },
  {
    promise: 'PagerDuty and Slack reach somebody',
    from: 'RB 1, Emergency Contacts',
    nearest: 'alerts are delivered to a receiver of the drill',
  },
  {
    promise: 'The review after an incident takes place within 48 h',
    from: 'RB 6.1',
    nearest: 'the actions in the review of a drill',
  },
  {
    promise: 'The runbook is reviewed every 90 days',
    from: 'RB, Document Status',
    nearest: '`./drill evidence coverage` says when it is due',
  },
  {
    promise: 'Audit logs stay for 90 days',
    from: 'HLD, log storage',
    nearest: 'nothing',
  },
  {
    promise: '1,000 writes and 10,000 reads a second',
    from: 'HLD, scalability',
    nearest: '`load-slo:limits` sends up to 1,440 requests a second',
  },
  {
    promise: 'A recovered key works at the exchange',
    from: 'RB 6.3',
    nearest: 'all secrets are read back and compared',
  },
]
