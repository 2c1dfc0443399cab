import {
  backupRestores,
  incident,
  noLostWrites,
  plannedFailover,
  plannedRestart,
  rpo,
  rto,
  runbook,
  scenario,
  secretsDeleted,
  step,
} from 'vault-drill'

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
      objectives: [
        RESTARTING.includes(procedure) ? plannedRestart() : plannedFailover(),
        noLostWrites(),
      ],
      timeout: '8min',
      steps: [
        ...procedures.map((each) => runbook(each)),
        ...(procedure === 'backup' ? [backupRestores()] : []),
      ],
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
      objectives: [rto(), rpo()],
      timeout: '8min',
      steps: [
        step('a tenant has a secret', ({ vault }) =>
          vault.write('secret/data/tenants/drill/key', { data: { a: 'b' } }),
        ),
        runbook('backup'),
        incident(secretsDeleted('secret/tenants'), { repair: runbook('restore-in-place') }),
      ],
    },
  ),
  'monthly-drill': scenario('The monthly drill destroys the staging cluster and restores it', {
    suites,
    // The procedure itself destroys the cluster, so the RTO runs from the first failed request.
    objectives: [rto({ informational: true }), rpo()],
    timeout: '10min',
    steps: [runbook('monthly-drill')],
  }),
}
