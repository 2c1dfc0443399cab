import {
  nodeIdChanged,
  noLostWrites,
  noOutage,
  repairTime,
  rto,
  runbook,
  scenario,
  seconds,
} from 'vault-drill'

export default {
  all: scenario('All nodes restart with new IDs, and none can be elected', {
    keywords: ['node_id'],
    suites: ['weekly'],
    fault: nodeIdChanged('all'),
    repair: runbook('restore-node-id'),
    objectives: [rto(), noLostWrites()],
  }),
  standby: scenario('A standby restarts with an ID that Raft does not know', {
    keywords: ['node_id'],
    suites: ['weekly'],
    fault: nodeIdChanged('standby'),
    procedures: { 'replace-node': {}, 'restore-node-id': {} },
    // Since 1.19, Vault marks such a node as removed for ever. OpenBao keeps it.
    async repair(drill) {
      await drill.wait('the node calls the leader', seconds(5))
      const isRemoved = [...(await drill.cluster.healths()).values()].includes('removed')
      await drill.runProcedure(isRemoved ? 'replace-node' : 'restore-node-id')
    },
    objectives: [noOutage(), repairTime(), noLostWrites()],
  }),
}
