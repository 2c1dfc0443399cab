import {
  alertWithin,
  type Drill,
  diskHangs,
  type Fault,
  jobFails,
  kill,
  latencyAdded,
  noAlert,
  noLostWrites,
  noOutage,
  procedureOfAlert,
  rpo,
  rto,
  runbook,
  scenario,
  seal,
  step,
  wait,
} from 'vault-drill'
import { repairDeadBackupJob } from './support/dead-backup-job.ts'

const suites = ['weekly'] as const
/** Quick monitoring divides all durations of the alert rules by ten. `fires` allows for that. */
export const cluster = { monitoring: 'quick' } as const

/**
 * Expects an alert within its `for`, plus one scrape, one evaluation and `group_wait`.
 * @param forMinutes the `for` of the rule
 * @param lateSeconds how long the metric takes to show the fault
 */
export const fires = (alert: string, forMinutes: number, lateSeconds = 0) =>
  alertWithin(alert, `${lateSeconds + (60 * forMinutes + 15 + 15 + 10) / 10}s`, {
    source: 'the rule',
    ...(lateSeconds > 0 && { delay: `${lateSeconds}s` }),
  })

/** Defines a scenario that tests only an alert. The fault ends once the alert is delivered. */
export const only = (title: string, fault: Fault, ...rule: Parameters<typeof fires>) =>
  scenario(title, {
    suites,
    cluster,
    fault,
    repair: step('the alert is delivered', async ({ alert, heal }) => {
      await alert(rule[0])
      await heal()
    }),
    objectives: [
      fires(...rule),
      noLostWrites(),
      fault.kind.affects.includes('metrics') ? noOutage() : rto(),
    ],
  })

export default {
  sealed: scenario('The leader is sealed, and the alert names the procedure that unseals it', {
    suites: ['nightly'],
    cluster,
    fault: seal(),
    repair: procedureOfAlert('VaultSealedOrDown'),
    objectives: [fires('VaultSealedOrDown', 1), rto(), noLostWrites()],
  }),

  // Runs in real time, so that the RTO covers both the wait for the alert and the repair.
  'no-leader': scenario('All servers are killed, and the operator begins when the alert fires', {
    suites,
    cluster: { monitoring: 'real-time' },
    fault: kill('all'),
    repair: procedureOfAlert('VaultNoLeader'),
    objectives: [
      alertWithin('VaultNoLeader', '1min40s', { source: 'the rule' }),
      rto(),
      noLostWrites(),
    ],
  }),

  slow: only(
    'The latency between the nodes rises by 200 ms, so writes are slow',
    latencyAdded('all', '200ms'),
    'VaultSlowRequests',
    5,
    1,
  ),

  // Heartbeats need no disk, so the standby stays in contact.
  'standby-behind': scenario(
    'The disk of a standby hangs: the standby responds, but falls behind',
    {
      keywords: ['replication lag'],
      suites,
      cluster,
      objectives: [fires('VaultStandbyBehind', 1, 32), noLostWrites(), noOutage()],
      fault: diskHangs('standby'),
      repair: [
        step('the alert is delivered', ({ alert }) => alert('VaultStandbyBehind')),
        step('the standby is still in contact', checkContact),
        procedureOfAlert('VaultStandbyBehind'),
        step('the standby is replaced', replaceStandby, { uses: [runbook('replace-node')] }),
      ],
    },
  ),

  // The operator's host has no crontab, as after a rebuild.
  'backup-job-dead': scenario('The backup job stops, and is repaired before the RPO is missed', {
    suites,
    cluster,
    objectives: [fires('VaultBackupTooOld', 1), rpo({ informational: true }), noOutage()],
    steps: [
      step('the job fails, and is repaired', repairDeadBackupJob, {
        uses: [jobFails('backup'), runbook('restart-backups')],
      }),
    ],
  }),

  'backup-never': only(
    'No backup has ever succeeded, or the Pushgateway has lost the metric',
    jobFails('backup'),
    'VaultBackupTooOld',
    1,
  ),

  'backup-not-verified': only(
    'No snapshot test has run for nine days',
    jobFails('verify', '9d'),
    'VaultBackupNotVerified',
    5,
  ),

  quiet: scenario('The cluster is healthy, and no alert fires', {
    suites,
    cluster,
    objectives: [noAlert(), noOutage()],
    // The procedure reports its success, as the scheduled job does.
    steps: [runbook('backup'), wait('1min', 'the cluster is healthy')],
  }),
}

function checkContact({ cluster, check }: Drill): Promise<boolean> {
  const query = encodeURIComponent('vault_raft_leader_lastContact{quantile="0.99"} < 1000')
  return check('the leader has contact with each standby', true, async () => {
    const response = await fetch(
      `${cluster.need('monitoring').prometheus}/api/v1/query?query=${query}`,
    )
    const { data } = (await response.json()) as { data: { result: unknown[] } }
    return data.result.length > 0
  })
}

async function replaceStandby(drill: Drill): Promise<void> {
  const [node = ''] = drill.targets
  await drill.checkPostconditions() // before the next procedure can meet them
  await drill.runProcedure('replace-node', { values: { node } })
  await drill.check('the new node votes, and has caught up', 'yes', async () => {
    await drill.cluster.waitUntilHealthy({ signal: drill.signal })
    return 'yes'
  })
}
