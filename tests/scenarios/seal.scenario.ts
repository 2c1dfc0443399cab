/** The built-in migrate-seal completes a migration that has lost its leader. */

import { type Drill, kill, minutes, noLostWrites, rto, runbook, scenario } from 'vault-drill'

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
  'half-way': scenario('The leader crashes in the middle of a seal migration', {
    deadlineMs: minutes(8),
    cluster: { seal: 'shamir' },
    requires: ['threeNodesOrMore'],
    before: prepareOne,
    fault: kill('leader'),
    repair: runbook('migrate-seal'),
    objectives: [rto(), noLostWrites()],
  }),
}
