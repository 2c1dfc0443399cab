import {
  alertWithin,
  diskHangs,
  type Fault,
  jobFails,
  kill,
  latencyAdded,
  minutes,
  noAlert,
  noLostWrites,
  noOutage,
  procedureOfAlert,
  rpo,
  rto,
  scenario,
  seal,
  seconds,
} from 'vault-drill'
import { queryPrometheus } from '../harness/cluster/monitoring.ts'
import { repairDeadBackupJob } from './support/dead-backup-job.ts'

const suites = ['weekly'] as const
/** Quick monitoring divides all durations of the alert rules by ten. `fires` allows for that. */
export const cluster = { monitoring: 'quick' } as const

/**
 * Expects an alert within its `for`, plus one scrape, one evaluation and `group_wait`.
 * @param lateMs how long the metric takes to show the fault
 */
export const fires = (alert: string, forMs: number, lateMs = 0) =>
  alertWithin(alert, lateMs + (forMs + seconds(15 + 15 + 10)) / 10, { source: 'the rule', lateMs })

/** Defines a scenario that tests only an alert. The fault ends once the alert is delivered. */
export const only = (title: string, fault: Fault, alert: string, forMs: number, lateMs = 0) =>
  scenario(title, {
    suites,
    cluster,
    fault,
    repair: (drill) => drill.alert(alert),
    objectives: [fires(alert, forMs, lateMs), noLostWrites()],
  })

export default {
  sealed: scenario('The leader is sealed, and the alert names the procedure that unseals it', {
    suites: ['nightly'],
    cluster,
    fault: seal(),
    procedures: { 'start-nodes': {} },
    repair: procedureOfAlert('VaultSealedOrDown'),
    objectives: [fires('VaultSealedOrDown', minutes(1)), noLostWrites()],
  }),

  // Runs in real time, so that the RTO covers both the wait for the alert and the repair.
  'no-leader': scenario('All servers are killed, and the operator begins when the alert fires', {
    suites,
    cluster: { monitoring: 'real-time' },
    fault: kill('all'),
    procedures: { 'start-nodes': {} },
    repair: procedureOfAlert('VaultNoLeader'),
    objectives: [
      alertWithin('VaultNoLeader', minutes(1) + seconds(15 + 15 + 10), { source: 'the rule' }),
      rto(),
      noLostWrites(),
    ],
  }),

  slow: only(
    'The latency between the nodes rises by 200 ms, so writes are slow',
    latencyAdded('all', { ms: 200 }),
    'VaultSlowRequests',
    minutes(5),
    seconds(1),
  ),

  // Heartbeats need no disk, so the standby stays in contact.
  'standby-behind': scenario('The disk of a standby hangs: it stays in contact, and falls behind', {
    keywords: ['replication lag'],
    requires: ['disk', 'hangingWrites'],
    suites,
    cluster,
    objectives: [fires('VaultStandbyBehind', minutes(1), seconds(32)), noLostWrites(), noOutage()],
    procedures: { 'standby-behind': {}, 'replace-node': {} },
    async body(drill) {
      const { cluster } = drill
      const [node = ''] = await cluster.standbys()
      await drill.operator()
      await drill.inject(diskHangs(node))
      const { procedure } = await drill.alert('VaultStandbyBehind')
      await drill.check('the leader has contact with each standby', true, async () => {
        const inContact = 'vault_raft_leader_lastContact{quantile="0.99"} < 1000'
        return (await queryPrometheus(cluster.need('monitoring'), inContact)).length > 0
      })
      await drill.runProcedure(procedure)
      await drill.checkPostconditions() // before the next procedure can meet them
      await drill.runProcedure('replace-node', { values: { node } })
      await drill.check('the new node votes, and has caught up', 'yes', async () => {
        await cluster.waitUntilHealthy({ signal: drill.signal })
        return 'yes'
      })
    },
  }),

  // The operator's host has no crontab, as after a rebuild.
  'backup-job-dead': scenario('The backup job is dead, and is repaired before the RPO is broken', {
    suites,
    cluster,
    requires: ['oneNodeOrMore'],
    metrics: ['vault_backup_success_timestamp'],
    objectives: [fires('VaultBackupTooOld', minutes(1)), rpo(), noOutage()],
    procedures: { 'restart-backups': {} },
    body: repairDeadBackupJob,
  }),

  'backup-never': only(
    'No backup has ever succeeded, or the Pushgateway has lost the metric',
    jobFails('backup', 0),
    'VaultBackupTooOld',
    minutes(1),
  ),

  'backup-not-verified': only(
    'No snapshot test has run for nine days',
    jobFails('verify', 9 * 24),
    'VaultBackupNotVerified',
    minutes(5),
  ),

  quiet: scenario('The cluster is healthy, and no alert fires', {
    suites,
    cluster,
    objectives: [noAlert(), noOutage()],
    procedures: { backup: {} },
    async body(drill) {
      await drill.runProcedure('backup') // it reports its success as the scheduled job does
      await drill.wait('the cluster is healthy', minutes(1))
    },
  }),
}
