import {
  type Drill,
  kill,
  minutes,
  noLostWrites,
  plannedFailover,
  rto,
  runbook,
  scenario,
} from 'vault-drill'

const common = {
  suites: ['weekly'],
  deadlineMs: minutes(8),
} as const
const repaired = [rto(), noLostWrites()]

/** One standby waits for the new seal, as in step 3 of the procedure. */
const prepareOne = async (drill: Drill) => {
  const { cluster } = drill
  await drill.runProcedure('migrate-seal', { lastStep: 1 })
  const [node = ''] = await cluster.standbys()
  const unseal = async () => {
    for (const share of cluster.data.keys.slice(
      0,
      cluster.data.options.keyShares?.threshold ?? 3,
    )) {
      const body = { key: share.reveal(), migrate: true }
      await cluster.vault(node).call('PUT', 'sys/unseal', { body })
    }
  }
  await Promise.all([drill.restart(node), drill.until(`the key shares unseal ${node}`, unseal)])
}

export default {
  'to-kms': scenario('Seal migration from Shamir to KMS auto-unseal', {
    ...common,
    cluster: { seal: 'shamir' },
    objectives: [plannedFailover(), noLostWrites()],
    procedures: { 'migrate-seal': {} },
    async body(drill) {
      await drill.runProcedure('migrate-seal')
      await drill.check('the seal', 'awskms', async () => {
        const vault = drill.cluster.vault('balancer')
        return (await vault.call<{ type: string }>('GET', 'sys/seal-status')).type
      })
      // They auto-unseal, or this fails.
      for (const node of await drill.cluster.standbys()) await drill.restart(node)
    },
  }),

  'to-shamir': scenario('Seal migration to Shamir, and then all nodes crash', {
    ...common,
    cluster: { seal: 'awskms' },
    before: runbook('migrate-seal', { seal: 'shamir' }),
    fault: kill('all'),
    repair: runbook('unseal-nodes'),
    objectives: repaired,
  }),

  'half-way': scenario('The leader crashes in the middle of a seal migration', {
    ...common,
    cluster: { seal: 'shamir' },
    minNodes: 3,
    before: prepareOne,
    fault: kill('leader'),
    repair: runbook('migrate-seal'),
    objectives: repaired,
  }),
}
