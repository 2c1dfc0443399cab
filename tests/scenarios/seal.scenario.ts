/** The built-in migrate-seal completes a migration that has lost its leader. */

import { incident, kill, noLostWrites, rto, runbook, scenario, step } from 'vault-drill'
import { type Session, withSession } from '../../harness/drill/session.ts'

/** One standby waits for the new seal, as in step 3 of the procedure. */
const prepareOne = async (drill: Session) => {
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
    timeout: '8min',
    cluster: { seal: 'shamir' },
    requires: ['threeNodesOrMore'],
    steps: [
      step('the migration begins', withSession(prepareOne), { uses: [runbook('migrate-seal')] }),
      incident(kill('leader'), { repair: runbook('migrate-seal') }),
    ],
    objectives: [rto(), noLostWrites()],
  }),
}
