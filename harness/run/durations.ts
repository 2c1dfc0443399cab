import { minutes } from '../lib/time.ts'
import { isNamed } from '../project/objectives.ts'

/**
 * Approximate minutes of the built-in scenarios on two cores, including the start of the cluster.
 * About a dozen were measured. The others are estimated from their fixed waits and procedures.
 * `region` names each `region:…`, and the longest name wins.
 */
const MINUTES: readonly (readonly [minutes: number, names: readonly string[]])[] = [
  [0.5, ['audit-blocked', 'balancer-lost', 'certificate', 'deleted-secrets', 'disk-full']],
  [0.5, ['kms-outage', 'known-bug', 'leader-crash', 'load-slo:small', 'manual-unseal']],
  [0.5, ['node-replacement', 'node-sealed', 'runbook', 'standby-loss', 'step-down']],
  [1, ['deleted-secrets:tenant', 'full-restore', 'kms-outage:failover', 'leader-hangs', 'network']],
  [1, ['known-bug:gives-up-lead', 'known-bug:keeps-lead', 'known-bug:old-cannot-lead']],
  [1, ['monitoring', 'node-replacement:two-of-five', 'quorum-loss', 'upgrade:needs-backup']],
  [1, ['incident']],
  [1.5, ['damaged-backup']],
  [1.5, ['known-bug:cut-off-after-restore', 'known-bug:restarted-after-restore']],
  [0.5, ['data-file-locked']],
  [1, ['node-id-changed', 'second-init']],
  [1, ['gameday', 'runbook:restore-in-place', 'runbook:rolling-restart']],
  [
    1.5,
    ['audit-log', 'interrupted', 'load-slo', 'monitoring:quiet', 'runbook:monthly-drill', 'seal'],
  ],
  [1, ['standby-reads']],
  [1.5, ['standby-reads:restore']],
  [1, ['out-of-memory', 'pod-deleted', 'service-manager']],
  [1, ['transit']],
  [2, ['transit:token-revoked']],
  [2, ['applications', 'drain', 'quorum-loss:machines-return']],
  [3, ['monitoring:standby-behind']],
  [2, ['monitoring:no-leader', 'region', 'upgrade']],
  [2.5, ['kubernetes-lost', 'namespace-lost']],
  [3.5, ['host-lost', 'load-slo:limits', 'old-backup', 'region:failback']],
  [5.5, ['backup-job', 'load-slo:sustained', 'old-backup:region-lost']],
]

/** Roughly how long a built-in scenario takes, in milliseconds. */
export function durationOf(scenario: string): number | undefined {
  const [best] = MINUTES.flatMap(([length, names]) => names.map((name) => ({ name, length })))
    .filter(({ name }) => isNamed(scenario, name))
    .toSorted((a, b) => b.name.length - a.name.length)
  return best && minutes(best.length)
}
