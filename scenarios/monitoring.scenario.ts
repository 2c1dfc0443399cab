import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  alertWithin,
  type Drill,
  diskHangs,
  type Fault,
  jobFails,
  kill,
  latencyAdded,
  minutes,
  noAlert,
  noLostWrites,
  noOutage,
  partition,
  procedureOfAlert,
  readAlerts,
  recovery,
  runbook,
  scenario,
  seal,
  seconds,
} from 'vault-drill'

const source = 'RB 7'
const suites = ['monitoring'] as const
/** Every `for`, interval and wait of the rules is a tenth as long; so are the limits here. */
const cluster = { monitoring: 'quick' } as const

/**
 * The alert fires within its `for`, one scrape, one evaluation and Alertmanager's `group_wait`.
 * @param lateMs until its metric shows the fault
 */
const fires = (alert: string, forMs: number, lateMs = 0) =>
  alertWithin(alert, lateMs + (forMs + seconds(15 + 15 + 10)) / 10, { source, lateMs })

const rulesIn = (folder: string): string =>
  readFileSync(join(import.meta.dirname, '..', folder, 'alerts.yml'), 'utf8')

/** Nothing has to be repaired: the fault ends when the alert was delivered. */
const only = (title: string, fault: Fault, alert: string, forMs: number, lateMs = 0) =>
  scenario(title, {
    source,
    suites,
    cluster,
    fault,
    repair: (drill) => drill.alert(alert),
    objectives: [fires(alert, forMs, lateMs), noLostWrites({ source })],
  })

export default {
  sealed: scenario('The leader is sealed, and the alert names the procedure that opens it', {
    source: 'RB 7.3',
    suites: ['monitoring', 'nightly'],
    cluster,
    fault: seal(),
    repair: procedureOfAlert('VaultSealedOrDown'),
    objectives: [fires('VaultSealedOrDown', minutes(1)), noLostWrites({ source })],
  }),

  // In real time, so that the limit covers both: the time until the alert, and the repair.
  'no-leader': scenario('All servers are killed, and the operator begins when the alert fires', {
    source: 'HLD, alerting rules',
    suites,
    cluster: { monitoring: 'real-time' },
    fault: kill('all'),
    repair: procedureOfAlert('VaultNoLeader'),
    objectives: [
      alertWithin('VaultNoLeader', minutes(1) + seconds(15 + 15 + 10), { source }),
      recovery(minutes(30), { source: 'RB 1', includesManualSteps: true }),
      recovery(minutes(1), { id: 'after-alert', from: 'alert', source: 'ours' }),
      noLostWrites({ source }),
    ],
  }),

  slow: only(
    'The nodes answer each other 200 ms later, so writes are slow',
    latencyAdded('all', { ms: 200 }),
    'VaultSlowRequests',
    minutes(5),
    seconds(1),
  ),

  lag: only(
    'The leader hears nothing from a standby',
    partition('standby'),
    'VaultReplicationLag',
    minutes(1),
    seconds(2),
  ),

  'backup-too-old': scenario('The last backup is from the day before yesterday', {
    source: 'RB 7.3',
    suites,
    cluster,
    fault: jobFails('backup', 26),
    repair: procedureOfAlert('VaultBackupTooOld'),
    objectives: [fires('VaultBackupTooOld', minutes(5)), noOutage({ source })],
  }),

  'backup-never': only(
    'No backup has ever succeeded',
    jobFails('backup', 0),
    'VaultBackupTooOld',
    minutes(5),
  ),

  'backup-not-verified': only(
    'No backup was restored for nine days',
    jobFails('verify', 9 * 24),
    'VaultBackupNotVerified',
    minutes(5),
  ),

  // All nodes say that they are well. The canary writes every 5 s, waits 5 s, and is missed after
  // 15 s.
  'disk-hangs': scenario('The disk of the leader hangs, and only the canary notices', {
    source: 'ours: no document knows this failure',
    suites,
    cluster,
    objectives: [
      fires('VaultWritesFail', minutes(1), seconds(15)),
      recovery(minutes(1), { id: 'after-alert', from: 'alert', source: 'ours' }),
      noLostWrites({ source }),
    ],
    procedures: { 'start-nodes': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(diskHangs())
      await procedureOfAlert('VaultWritesFail')(drill)
      await drill.heal()
      await drill.runProcedure('start-nodes')
    },
  }),

  'alertmanager-restarts': scenario('Alertmanager restarts while an alert is firing', {
    source,
    suites,
    cluster,
    objectives: [fires('VaultSealedOrDown', minutes(1)), noLostWrites({ source })],
    async body(drill) {
      await drill.operator()
      await drill.inject(seal())
      const { name, procedure } = await drill.alert('VaultSealedOrDown')
      await drill.docker.container('alertmanager').restart()
      await drill.runProcedure(procedure)
      await drill.alert(name, 'resolved')
    },
  }),

  // Word for word, with the telemetry of the design: metrics vanish after 30 s.
  documents: scenario('The alerts of the documents run beside ours, and one of six fires', {
    source,
    suites,
    cluster: {
      monitoring: 'real-time',
      alerts: readAlerts(`${rulesIn('runbook')}---\n${rulesIn('fixtures/documents')}`),
      config: {
        top: '',
        storage: '',
        listener: '',
        telemetry: 'prometheus_retention_time = "30s"\n',
      },
    },
    objectives: [
      alertWithin('VaultSealedOrDown', minutes(1) + seconds(40), { source }),
      alertWithin('VaultSlowRequests', minutes(5) + seconds(42), { source }),
      alertWithin('VaultBackupTooOld', minutes(5) + seconds(40), { source }),
    ],
    deadlineMs: minutes(12),
    async body(drill) {
      await drill.inject(seal(), latencyAdded('all', { ms: 200 }), jobFails('backup', 26))
      for (const name of ['VaultSealedOrDown', 'VaultSlowRequests', 'VaultBackupTooOld']) {
        await drill.alert(name)
      }
      await drill.heal()
      await drill.served()
      await drill.inject(kill('standbys'))
      await drill.alert('VaultNoLeader')
      await drill.check('those of the documents that fired', ['RbVaultBackupFailed'], async () => {
        const theirs = drill.alerts.filter(({ name, status }) => {
          return status === 'firing' && /^(Rb|Hld)/.test(name)
        })
        return [...new Set(theirs.map(({ name }) => name))]
      })
      await drill.heal()
    },
  }),

  quiet: quiet('quick', minutes(1), suites),
  'quiet-10-minutes': quiet('real-time', minutes(10), ['weekly']),
}

/** The backup procedure reports its success as the daily job does. */
function quiet(
  monitoring: 'quick' | 'real-time',
  ms: number,
  suites: readonly ['monitoring'] | readonly ['weekly'],
) {
  return scenario('Nothing is wrong, and nothing fires', {
    source,
    suites,
    cluster: { monitoring },
    objectives: [noAlert({ source }), noOutage({ source })],
    deadlineMs: ms + minutes(2),
    async body(drill: Drill) {
      await runbook('backup')(drill)
      await drill.wait('all is well', ms)
    },
  })
}
