import { hostDestroyed, hostLost, kill, noLostWrites, rto, runbook, scenario } from 'vault-drill'

/** The remaining nodes may lack the last writes, so lost writes are only reported. */
const disksLost = scenario('Quorum loss: most nodes are lost with their disks', {
  suites: ['nightly'],
  objectives: [rto()],
  fault: hostDestroyed('majority'),
  repair: runbook('recover-quorum'),
})

/**
 * The leader survives, and it has every acknowledged write. So a write can be lost only after the
 * recovery: when the old nodes come back with their data, and elect their own leader.
 */
const machinesReturn = scenario(
  'Quorum loss: most machines lose power, and return after the recovery',
  {
    keywords: ['split-brain', 'peers.json'],
    suites: ['nightly'],
    objectives: [rto(), noLostWrites()],
    timeout: '8min',
    fault: hostLost('standbys'),
    uses: [runbook('recover-quorum')],
    async repair(drill) {
      const gone = drill.targets.join(' ')
      const recovery = drill.runProcedure('recover-quorum', { values: { gone } })
      // Power the machines on once clients are served: the procedure may need them for new nodes.
      const served = drill.served()
      await Promise.race([served, recovery.then(() => served)])
      await drill.heal()
      await recovery
      const waitMs = 15_000 + 10_000 * (drill.cluster.setup.raftMultiplier - 1)
      await drill.wait(`${waitMs}ms`, 'time for old nodes to take the lead')
    },
  },
)

export default {
  'disks-kept': scenario('Quorum loss: all servers are killed, and keep their disks', {
    suites: ['weekly'],
    fault: kill('all'),
    repair: runbook('start-nodes'),
    objectives: [rto(), noLostWrites()],
  }),
  'disks-lost': disksLost,
  'machines-return': machinesReturn,
}
