import {
  backupFailsSafely,
  backupRestores,
  type Drill,
  incident,
  NotYet,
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
  'check-readiness',
  'generate-root-token',
  'rotate-barrier-key',
  'rotate-recovery-keys',
  'rotate-kms-key',
  'rolling-restart',
]

const suites = ['weekly'] as const

/** These procedures restart servers, which causes an outage on a single-node cluster. */
const RESTARTING = ['rotate-kms-key', 'rolling-restart']

/** A job that knows only the first node works until another node leads. */
const underOtherLeaders = step(
  'the backup runs under each other leader',
  async (drill) => {
    const { cluster } = drill
    const tested = new Set([await cluster.waitForLeader()])
    for (let attempt = 0; attempt < cluster.nodes.length; attempt++) {
      if (tested.size === cluster.nodes.length) break
      // For 10 s after its step-down, a server cannot shut down, but can still win the election.
      if (attempt > 0) await drill.wait('10s', 'the former leader ends its pause')
      const leader = await handOver(drill, tested)
      if (!tested.has(leader)) await drill.runProcedure('backup')
      tested.add(leader)
    }
    drill.note(`the backup ran under these leaders: ${[...tested].join(', ')}`)
  },
  { uses: [runbook('backup')] },
)

/**
 * Makes the leader step down, and returns the next one. Raft chooses the first standby that has the
 * newest write, so those to `avoid` are restarted meanwhile, as far as the quorum allows.
 */
async function handOver(drill: Drill, avoid: ReadonlySet<string>): Promise<string> {
  const { cluster } = drill
  await cluster.waitUntilHealthy()
  const leader = await cluster.waitForLeader()
  const minority = (cluster.nodes.length - 1) / 2
  const restarted = [...avoid].filter((node) => node !== leader).slice(0, minority)
  const stepDown = async () => {
    await drill.until('the former leaders are down', async () => {
      const healths = await cluster.healths()
      if (restarted.some((node) => healths.get(node) === 'standby')) throw new NotYet('one serves')
      return true
    })
    await cluster
      .vault(leader)
      .call('POST', 'secret/data/vault-drill/hand-over', { body: { data: {} } })
    await cluster.vault(leader).call('PUT', 'sys/step-down')
  }
  await Promise.all([stepDown(), ...restarted.map((node) => drill.restart(node))])
  await drill.served()
  return cluster.waitForLeader()
}

/** A procedure that logs in first can generate a root token, but not after every token is lost. */
const withoutToken = step('the key holders have no token', async ({ cluster, check }) => {
  const anybody = cluster.vault(await cluster.waitForLeader()).withToken(undefined)
  const title = 'the key holders can generate a root token without a token'
  await check({ id: 'generate-root-without-token', title }, 'yes', async () => {
    await anybody.call('GET', 'sys/generate-root/attempt')
    return 'yes'
  })
})

// The postcondition of each procedure says whether it has done its job.
const routine = ROUTINE.map((procedure) => {
  // Two backups show whether a verification reads the right one.
  const backups = ['verify-backup', 'check-readiness'].includes(procedure)
    ? ['backup', 'backup']
    : []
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
        ...(procedure === 'generate-root-token' ? [withoutToken] : []),
        ...(procedure === 'backup'
          ? [underOtherLeaders, backupFailsSafely(), backupRestores()]
          : []),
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
