import {
  minutes,
  noLostWrites,
  plannedFailover,
  plannedRestart,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
} from 'vault-drill'
import { checkRestore } from './support/restore-backup.ts'

/** Procedures for a healthy cluster. The others repair something, and have their own scenarios. */
const ROUTINE = [
  'backup',
  'verify-backup',
  'audit-key-custody',
  'generate-root-token',
  'rotate-barrier-key',
  'rotate-recovery-keys',
  'rotate-kms-key',
  'rolling-restart',
]

const suites = ['weekly'] as const

/** These procedures get two backups, to test that they read the right one. */
const READ_BACKUPS = ['verify-backup', 'audit-key-custody']

/** These procedures restart servers, which causes an outage on a single-node cluster. */
const RESTARTING = ['rotate-kms-key', 'rolling-restart']

// The postcondition of each procedure says whether it has done its job.
const routine = ROUTINE.map((procedure) => {
  const backups = READ_BACKUPS.includes(procedure) ? ['backup', 'backup'] : []
  const procedures = [...backups, procedure]
  return [
    procedure,
    scenario(`The procedure ${procedure} runs while clients write`, {
      suites,
      requires: ['oneNodeOrMore'],
      objectives: [
        RESTARTING.includes(procedure) ? plannedRestart() : plannedFailover(),
        noLostWrites(),
      ],
      deadlineMs: minutes(8),
      procedures: Object.fromEntries(procedures.map((each) => [each, {}])),
      async body(drill) {
        for (const each of procedures) await drill.runProcedure(each)
        if (procedure === 'backup') await checkRestore(drill)
      },
    }),
  ]
})

export default {
  ...Object.fromEntries(routine),
  'restore-in-place': scenario(
    'Snapshot restore into a running cluster: a deployment deletes all tenants',
    {
      keywords: ['snapshot-restore'],
      suites,
      requires: ['oneNodeOrMore'],
      objectives: [rto(), rpo()],
      deadlineMs: minutes(8),
      procedures: { backup: {}, 'restore-in-place': {} },
      async before(drill) {
        const vault = drill.cluster.vault('balancer')
        await vault.call('POST', 'secret/data/tenants/drill/key', { body: { data: { a: 'b' } } })
        await drill.runProcedure('backup')
      },
      fault: secretsDeleted('secret/tenants'),
      repair: runbook('restore-in-place'),
    },
  ),
  'monthly-drill': scenario('The monthly drill destroys the staging cluster and restores it', {
    suites,
    // The procedure itself destroys the cluster, so there is no fault from which an RTO could run.
    objectives: [rpo()],
    deadlineMs: minutes(10),
    requires: ['oneNodeOrMore'],
    body: runbook('monthly-drill'),
  }),
}
