import type { Reason } from '../../harness/record/verdict.ts'

/**
 * A negative control: a sabotage with which a scenario has to fail, and the reasons for it. Each
 * tested requirement in `source-documents/requirements.yaml` names one. `./drill test --only controls [NAME…]` runs them.
 */
export type Control = {
  readonly scenario: string
  /** Missing: the default target. */
  readonly on?: string
  /** They are applied to a copy of the checkout. */
  readonly edits: readonly Edit[]
  /** The verdict has to have all of them. */
  readonly failsWith: readonly [Failure, ...Failure[]]
}

/** `file` is relative to the checkout, and contains `from` exactly once. */
export type Edit = readonly [file: string, from: string, to: string]

/** A missed objective, a check that does not hold, or a failed step of a procedure. */
export type Failure =
  | { readonly objective: string; readonly reason: Reason }
  | { readonly check: string }
  | { readonly procedure: string; readonly step: number }

const VAULT_SETUP = 'harness/cluster/prepare-vault.ts'
const CHART_VALUES = 'harness/targets/kubernetes/chart/values.yaml'
const KUBERNETES_RESTORE = 'runbook/kubernetes/restore-cluster.md'
const ALERTS = 'runbook/alerts.yml'
const SEALED = 'unless on (instance) vault_core_unsealed == 1\n        for: '

/** Only k6 uses this path. The limit leaves room to write its secrets first. */
const RATE_LIMIT = { path: 'secret/data/tenants/*', rate: 300, interval: '1m' }

/** A run refuses an objective that arithmetic rules out. These controls are about the judge. */
const NO_ARITHMETIC: Edit = [
  'harness/run/plan-objectives.ts',
  'if (why !== undefined)',
  'if (false)',
]

const lateAlert = (name: string): Failure => ({ objective: `alert-${name}`, reason: 'late-alert' })

// No reason depends on a close time limit: a busy host would make the run inconclusive.
export const CONTROLS: Readonly<Record<string, Control>> = {
  'slow-key-holders': {
    scenario: 'manual-unseal',
    edits: [['runbook/unseal-nodes.md', 'about 20 min', 'about 45 min'], NO_ARITHMETIC],
    failsWith: [{ objective: 'rto', reason: 'slow-recovery' }],
  },
  'two-key-shares': {
    scenario: 'manual-unseal',
    edits: [['runbook/lib/keys.sh', '.shares[:.threshold // 3][]', '.shares[:2][]']],
    failsWith: [{ procedure: 'unseal-nodes', step: 3 }],
  },
  'slow-restore-of-daily-backup': {
    scenario: 'full-restore',
    edits: [
      ['runbook/restore-cluster.md', 'about 2 min: the incident', 'about 20 min: the incident'],
      ['vault-drill.yaml', '  every: 30min', '  every: 24h'],
      NO_ARITHMETIC,
    ],
    failsWith: [
      { objective: 'rto', reason: 'slow-recovery' },
      { objective: 'rpo', reason: 'old-loss' },
    ],
  },
  'no-redeploy': {
    scenario: 'applications:repaired',
    // Without a lockout, the procedure reaches its postcondition, and the applications decide.
    edits: [
      ['runbook/after-restore.md', 'bash -ec "$redeploy"', 'true'],
      ['scenarios/applications.scenario.ts', ", deploy: example('deploy.sh')", ''],
    ],
    failsWith: [{ objective: 'application-agent-token-file-after-backup', reason: 'no-recovery' }],
  },
  'no-unlock': {
    scenario: 'applications:repaired',
    edits: [
      ['runbook/after-restore.md', 'for role in $locked; do', 'for role in; do'],
      ['runbook/after-restore.md', '{locked:-none}', '{none:-none}'],
    ],
    failsWith: [{ check: 'postcondition:roles-unlocked' }],
  },
  'slow-election': {
    scenario: 'leader-crash',
    edits: [['harness/run/resolve-plan.ts', 'wanted.raftMultiplier ?? 1', '10']],
    failsWith: [{ objective: 'failover', reason: 'slow-recovery' }],
  },
  'three-voters': {
    scenario: 'node-replacement:two-of-five',
    edits: [['scenarios/node-replacement.scenario.ts', 'nodes: 5', 'nodes: 3']],
    failsWith: [{ objective: 'failover', reason: 'no-recovery' }],
  },
  'all-nodes-stopped': {
    scenario: 'standby-loss',
    edits: [
      [
        'runbook/start-nodes.md',
        '   for node in $nodes; do\n',
        '   stop_server $nodes; sleep 5\n   for node in $nodes; do\n',
      ],
    ],
    failsWith: [{ objective: 'no-outage', reason: 'outage' }],
  },
  'damaged-disk-kept': {
    scenario: 'node-replacement:damaged-disk',
    edits: [
      ['runbook/replace-node.md', 'replace_hosts $node && ', ''],
      ['runbook/replace-node.md', 'Expected: `Plan: … to add`.', ''],
      ['runbook/replace-node.md', 'join_replacements $node', 'wait_for 120 healthy'],
      ['runbook/replace-node.md', 'wait_for 120 healthy && ', ''],
    ],
    failsWith: [{ objective: 'repair', reason: 'not-repaired' }],
  },
  'writes-expire': {
    scenario: 'disk-full:data-of-leader',
    edits: [[VAULT_SETUP, 'max_versions: 500', "max_versions: 500, delete_version_after: '20s'"]],
    failsWith: [{ objective: 'lost-writes', reason: 'lost-write' }],
  },
  'hanging-leader-kept': {
    scenario: 'leader-hangs:disk',
    edits: [['runbook/writes-fail.md', 'kill_server $stuck || ', '']],
    failsWith: [{ procedure: 'writes-fail', step: 3 }],
  },
  'dns-not-changed': {
    scenario: 'region:failover',
    edits: [['runbook/region-failover.md', ' && point_dns_here $ttl', '']],
    failsWith: [{ procedure: 'region-failover', step: 6 }],
  },
  'both-regions-open': {
    scenario: 'region:failback',
    edits: [
      ['runbook/region-failover.md', 'about 3 min', 'about 30 min'],
      [
        'runbook/region-failback.md',
        'use_region us-west-2 && close_balancer',
        'use_region us-west-2 && echo is closed',
      ],
    ],
    failsWith: [{ objective: 'rto', reason: 'slow-recovery' }, { check: 'one-region-writes' }],
  },
  'hosts-without-backup': {
    scenario: 'region:not-ready',
    edits: [
      [
        'runbook/region-failover.md',
        '   fetch_backup "$backup"\n',
        '   [ -n "$backup" ] || replace_hosts $nodes\n   fetch_backup "$backup"\n',
      ],
    ],
    failsWith: [{ check: 'no-new-hosts' }],
  },
  'no-kms-seal': {
    scenario: 'quorum-loss:disks-kept',
    edits: [
      [
        'scenarios/quorum-loss.scenario.ts',
        "fault: kill('all'),",
        "fault: kill('all'), cluster: { seal: 'shamir' },",
      ],
      ['runbook/start-nodes.md', '   unseal_nodes $nodes\n', ''],
    ],
    failsWith: [{ procedure: 'start-nodes', step: 3 }],
  },
  // No setting makes a running server depend on its KMS. So this one ends with it.
  'servers-end-without-kms': {
    scenario: 'kms-outage:refused',
    edits: [
      [
        'scenarios/kms-outage.scenario.ts',
        "fault: awsUnreachable('all'),",
        "fault: [awsUnreachable('all'), kill('all')],",
      ],
    ],
    failsWith: [{ objective: 'no-outage', reason: 'outage' }],
  },
  // Here too: a standby ends with the KMS, so no quorum exists until the KMS is back.
  'no-quorum-without-kms': {
    scenario: 'kms-outage:failover',
    edits: [
      [
        'scenarios/kms-outage.scenario.ts',
        "[awsUnreachable('all'), kill('leader')]",
        "[awsUnreachable('all'), kill('leader,standby')]",
      ],
    ],
    failsWith: [{ objective: 'failover', reason: 'slow-recovery' }],
  },
  'barrier-key-kept': {
    scenario: 'runbook:rotate-barrier-key',
    edits: [
      ['runbook/rotate-barrier-key.md', '   vault operator rotate\n', ''],
      ['runbook/rotate-barrier-key.md', '-gt $before', '-ge $before'],
    ],
    failsWith: [{ check: 'postcondition:barrier-key-new' }],
  },
  'new-shares-not-activated': {
    scenario: 'runbook:rotate-recovery-keys',
    edits: [
      ['runbook/rotate-recovery-keys.md', 'give AWSPENDING', 'echo verification successful'],
      [
        'runbook/rotate-recovery-keys.md',
        'make_root_token AWSCURRENT',
        'make_root_token AWSPREVIOUS',
      ],
    ],
    failsWith: [{ check: 'postcondition:old-shares-refused' }],
  },
  'kms-alias-not-moved': {
    scenario: 'runbook:rotate-kms-key',
    edits: [
      ['runbook/rotate-kms-key.md', 'aws kms update-alias', ': aws kms update-alias'],
      ['runbook/rotate-kms-key.md', 'grep -aFf new-key', 'cat'],
    ],
    failsWith: [{ check: 'postcondition:kms-key-new' }],
  },
  'no-root-token': {
    scenario: 'runbook:generate-root-token',
    edits: [
      [
        'runbook/generate-root-token.md',
        'if root=$(make_root_token $generation); then',
        'echo Revoked token; if false; then',
      ],
    ],
    failsWith: [{ check: 'postcondition:root-token-generated' }],
  },
  'oldest-backup-verified': {
    scenario: 'runbook:verify-backup',
    edits: [
      ['runbook/verify-backup.md', '$(list_backups | tail -n 1)', '$(list_backups | sed -n 1p)'],
    ],
    failsWith: [{ check: 'postcondition:damage-noticed' }],
  },
  'old-leader-not-restarted': {
    scenario: 'runbook:rolling-restart',
    edits: [['runbook/rolling-restart.md', 'restart_node $old && sleep 10 && ', '']],
    failsWith: [{ check: 'postcondition:nodes-restarted' }],
  },
  'secret-stays-deleted': {
    scenario: 'deleted-secrets:soft-delete',
    edits: [
      [
        'runbook/undelete-secret.md',
        'vault kv undelete -mount=secret -versions=$version $path',
        '',
      ],
      ['runbook/undelete-secret.md', "jq -e '.data.data != null'", 'jq .data.data'],
    ],
    failsWith: [{ check: 'postcondition:secret-undeleted' }],
  },
  'balancer-takes-standbys': {
    scenario: 'balancer-lost',
    edits: [['harness/targets/docker/balancer.ts', 'expect status 200', 'expect status 200,429']],
    failsWith: [{ procedure: 'restart-balancer', step: 2 }],
  },
  'balancer-not-restarted': {
    scenario: 'balancer-lost',
    edits: [
      ['runbook/restart-balancer.md', '   on $lb sudo systemctl restart haproxy\n', ''],
      [
        'runbook/restart-balancer.md',
        'wait_for 30 eight_times is $balancer leader && state $balancer',
        'states',
      ],
    ],
    failsWith: [{ objective: 'repair', reason: 'not-repaired' }],
  },
  'careless-backup-job': {
    scenario: 'backup-job',
    edits: [
      ['runbook/backup.md', '* * * * ~/runbook/job.sh', '* * * * ~/job.sh'],
      ['runbook/lib/backups.sh', 'quarter=$(ago 90)', 'quarter=$(ago 30)'],
      ['runbook/backup.md', ' && check_snapshot backup.snap', ' && echo backup.snap is good'],
      ['runbook/backup.md', '$(aws s3 cp "s3://$bucket/$stored" - | sha256sum', '$(echo $sum'],
      ['runbook/backup.md', '-r "$restorers" -e backup.snap', '--store backup.snap'],
    ],
    failsWith: [
      { check: 'cron' },
      { check: 'retention' },
      { check: 'damaged-snapshot' },
      { check: 'damaged-upload' },
      { check: 'no-bad-backup' },
      { check: 'encrypted' },
    ],
  },
  'upgrade-takes-any-backup': {
    scenario: 'upgrade:needs-backup',
    edits: [['runbook/upgrade.md', "-d '-2 hours'", "-d '-20 years'"]],
    failsWith: [{ check: 'old-backup-refused' }],
  },
  'late-sealed-alert': {
    scenario: 'monitoring:sealed',
    edits: [[ALERTS, `${SEALED}1m`, `${SEALED}8m`]],
    failsWith: [lateAlert('VaultSealedOrDown')],
  },
  'no-leader-alert-without-default': {
    scenario: 'monitoring:no-leader',
    edits: [[ALERTS, '(sum(vault_core_active) or vector(0))', 'sum(vault_core_active)']],
    failsWith: [lateAlert('VaultNoLeader')],
  },
  'late-latency-alert': {
    scenario: 'monitoring:slow',
    edits: [[ALERTS, '> 100\n        for: 5m', '> 100\n        for: 15m']],
    failsWith: [lateAlert('VaultSlowRequests')],
  },
  'lag-alert-on-lost-contact': {
    scenario: 'monitoring:standby-behind',
    edits: [
      [
        ALERTS,
        'and on (instance) vault_core_unsealed == 1',
        'and on () vault_raft_leader_lastContact{quantile="0.99"} > 1000',
      ],
    ],
    failsWith: [lateAlert('VaultStandbyBehind')],
  },
  'standby-left-behind': {
    scenario: 'monitoring:standby-behind',
    edits: [['runbook/standby-behind.md', 'stop_server $node', 'true']],
    failsWith: [{ check: 'postcondition:no-standby-behind' }],
  },
  'backup-alert-after-25h': {
    scenario: 'monitoring:backup-job-dead',
    edits: [[ALERTS, '(30 + 5) * 60', '25 * 3600']],
    failsWith: [lateAlert('VaultBackupTooOld'), { check: 'rpo-kept' }],
  },
  'backup-job-not-scheduled': {
    scenario: 'monitoring:backup-job-dead',
    edits: [['runbook/restart-backups.md', '"$schedule * * *', '"@reboot']],
    failsWith: [{ check: 'postcondition:backup-scheduled' }],
  },
  'late-verification-alert': {
    scenario: 'monitoring:backup-not-verified',
    edits: [
      [
        ALERTS,
        'absent(vault_verify_success_timestamp)\n        for: 5m',
        'absent(vault_verify_success_timestamp)\n        for: 15m',
      ],
    ],
    failsWith: [lateAlert('VaultBackupNotVerified')],
  },
  'open-policy-and-raw-audit-log': {
    scenario: 'audit-log',
    edits: [
      [
        VAULT_SETUP,
        'secret/data/tenants/{{identity.entity.metadata.tenant_id}}/*',
        'secret/data/tenants/*',
      ],
      [VAULT_SETUP, "mode: '0600'", "mode: '0600', log_raw: 'true'"],
      [
        'runbook/audit-sender.conf',
        '  action(type="omrelp"',
        '  if $msg contains \'"operation":"create"\' then stop\n  action(type="omrelp"',
      ],
    ],
    failsWith: [
      { check: 'tenant-access' },
      { check: 'nothing-readable' },
      { check: 'writes-logged' },
    ],
  },
  'weak-listeners': {
    scenario: 'certificate:renewed',
    edits: [
      ['harness/vault/config.ts', '"tls13"', '"tls12"'],
      ['scenarios/certificate.scenario.ts', 'client_cert = true', 'client_cert = false'],
    ],
    failsWith: [{ check: 'tls-versions' }, { check: 'client-certificate' }],
  },
  'rate-limit': {
    scenario: 'load-slo:small',
    edits: [
      [
        VAULT_SETUP,
        '  const { auth } =',
        `  await verbs.write('sys/quotas/rate-limit/low', ${JSON.stringify(RATE_LIMIT)})\n  const { auth } =`,
      ],
    ],
    failsWith: [
      { objective: 'p99', reason: 'failed-requests' },
      { objective: 'errors', reason: 'failed-requests' },
    ],
  },
  'rate-limit-after-failover': {
    scenario: 'load-slo:leader-killed',
    edits: [
      [
        'scenarios/load-slo.scenario.ts',
        "kill('leader'),",
        "kill('leader'), repair: runbook('start-nodes'),",
      ],
      [
        'runbook/oncall-policy.hcl',
        'rate-limit/*" { capabilities = [',
        'rate-limit/*" { capabilities = ["create", "update", ',
      ],
      [
        'runbook/start-nodes.md',
        'healthy; states',
        `healthy; states\n   vault write sys/quotas/rate-limit/low - <<< '${JSON.stringify(RATE_LIMIT)}'`,
      ],
    ],
    failsWith: [{ objective: 'errors', reason: 'failed-requests' }],
  },
  'short-cache': {
    scenario: 'documents:application',
    edits: [
      ['source-documents/deficiencies/application.py', 'FIVE_MINUTES = 300', 'FIVE_MINUTES = 200'],
    ],
    failsWith: [{ check: 'cache-lasts' }],
  },
  'monthly-drill-destroys-nothing': {
    scenario: 'runbook:monthly-drill',
    edits: [
      ['runbook/monthly-drill.md', 'replace_hosts $nodes; states', 'echo uninitialized'],
      ['runbook/monthly-drill.md', '~/runbook/job.sh restore-cluster; ', ''],
    ],
    failsWith: [{ check: 'postcondition:new-disks' }],
  },
  // The chart's default is the sabotage: publishNotReadyAddresses is true (HLD-23).
  'service-keeps-lost-pod': {
    scenario: 'host-lost',
    on: 'kubernetes',
    edits: [],
    failsWith: [{ objective: 'failover', reason: 'slow-recovery' }],
  },
  'old-volumes-kept': {
    scenario: 'quorum-loss:machines-return',
    on: 'kubernetes',
    edits: [['runbook/kubernetes/recover-quorum.md', ' || delete_volumes $node', ' || true']],
    failsWith: [{ objective: 'lost-writes', reason: 'lost-write' }],
  },
  'pod-starts-late': {
    scenario: 'pod-deleted',
    on: 'kubernetes',
    edits: [
      [
        'harness/targets/kubernetes/chart/templates/vault.tpl',
        'exec /usr/local/bin/',
        'test ! -e /vault/data/vault.db || sleep 30; exec /usr/local/bin/',
      ],
    ],
    failsWith: [{ objective: 'failover', reason: 'slow-recovery' }],
  },
  'no-disruption-budget': {
    scenario: 'drain:your-values',
    on: 'kubernetes',
    edits: [[CHART_VALUES, 'enabled: true, maxUnavailable', 'enabled: false, maxUnavailable']],
    failsWith: [{ objective: 'failover', reason: 'slow-recovery' }],
  },
  'logins-not-repaired': {
    scenario: 'kubernetes-lost',
    on: 'kubernetes',
    edits: [['scenarios/support/total-loss.ts', "await drill.runProcedure('repair-logins')", '']],
    failsWith: [{ check: 'pod-logins' }],
  },
  'open-services-and-no-backup-job': {
    scenario: 'namespace-lost',
    on: 'kubernetes',
    edits: [
      [KUBERNETES_RESTORE, 'close_balancer --set', 'echo is closed && helm_release --set'],
      [KUBERNETES_RESTORE, ' && install_backup_job', ''],
    ],
    failsWith: [
      { objective: 'empty-vault', reason: 'empty-vault' },
      { check: 'postcondition:backups-continue' },
    ],
  },
  'pinned-mount-left-alone': {
    scenario: 'namespace-lost',
    on: 'kubernetes',
    edits: [['runbook/kubernetes/repair-logins.md', "mounts=''", 'mounts=kubernetes/']],
    failsWith: [{ check: 'postcondition:pods-log-in' }],
  },
}
