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
  const open = async () => {
    for (const share of cluster.data.keys.slice(0, 3)) {
      const body = { key: share.reveal(), migrate: true }
      await cluster.vault(node).call('PUT', 'sys/unseal', { body })
    }
  }
  await Promise.all([drill.restart(node), drill.until(`shares open ${node}`, open)])
}

export default {
  'to-kms': scenario('The seal is migrated from key shares to KMS auto-unseal', {
    ...common,
    cluster: { seal: 'shamir' },
    objectives: [plannedFailover(), noLostWrites()],
    procedures: { 'migrate-seal': {} },
    async body(drill) {
      await drill.runProcedure('migrate-seal')
      // They open themselves, or this fails.
      for (const node of await drill.cluster.standbys()) await drill.restart(node)
    },
  }),

  'to-shamir': scenario('The seal is migrated to key shares, and all nodes crash', {
    ...common,
    before: runbook('migrate-seal', { seal: 'shamir' }),
    fault: kill('all'),
    repair: runbook('unseal-nodes'),
    objectives: repaired,
  }),

  'half-way': scenario('One standby is prepared for another seal, and the leader crashes', {
    ...common,
    cluster: { seal: 'shamir' },
    before: prepareOne,
    fault: kill('leader'),
    repair: runbook('migrate-seal'),
    objectives: repaired,
  }),
}
