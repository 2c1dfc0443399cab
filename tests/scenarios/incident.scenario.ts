/** Public reports that test the guards of the built-in procedures. */

import { hostDestroyed, runbook } from 'vault-drill'
import { checkStops, reported } from '../../scenarios/incident.scenario.ts'
import { auditLogOfRoot, deadVoter, loopbackAddress } from './support/incident-faults.ts'

export default {
  'audit-log-owner': reported(2083, 'No node can open its audit log, so none becomes the leader', {
    keywords: ['permission denied', 'post-unseal'],
    requires: ['threeNodesOrMore'],
    fault: auditLogOfRoot(),
    repair: runbook('repair-ownership'),
  }),

  'dead-voter': reported(18004, 'A dead voter is left in Raft, so one lost node costs the quorum', {
    keywords: ['peers.json', 'autopilot'],
    cluster: { nodes: 3 },
    requires: ['logins'],
    fault: deadVoter(),
    uses: [hostDestroyed('standby'), runbook('writes-fail'), runbook('recover-quorum')],
    async repair(drill) {
      await checkStops(drill, 'writes-fail')
      await drill.inject(hostDestroyed('standby'))
      await drill.wait('10s', 'time for elections that nobody wins')
      await drill.check('the quorum is lost', false, async () =>
        [...(await drill.cluster.healths()).values()].includes('leader'),
      )
      await drill.runProcedure('recover-quorum')
    },
  }),

  'loopback-address': reported(10361, 'Raft has a standby under 127.0.0.1, and cannot reach it', {
    keywords: ['cluster_addr'],
    cluster: { nodes: 3 },
    requires: ['logins'],
    fault: loopbackAddress(),
    uses: [runbook('replace-node')],
    async repair(drill) {
      const [other = '', , node = ''] = drill.cluster.nodes
      await checkStops(drill, 'replace-node', { node: other })
      await drill.runProcedure('replace-node', { values: { node } })
    },
  }),
}
