import {
  hostDestroyed,
  hostLost,
  kill,
  minutes,
  noLostWrites,
  rto,
  runbook,
  scenario,
  seconds,
} from 'vault-drill'

/** The remaining nodes may lack the last writes, so lost writes are only reported. */
const disksLost = scenario('Quorum loss: most nodes are lost with their disks', {
  suites: ['nightly'],
  objectives: [rto()],
  procedures: { 'recover-quorum': {} },
  async body(drill) {
    const { cluster } = drill
    const left = (await cluster.standbys()).slice(0, (cluster.nodes.length - 1) / 2)
    const lost = cluster.nodes.filter((node) => !left.includes(node))
    await drill.operator()
    await drill.inject(hostDestroyed(lost.join(',')))
    await drill.runProcedure('recover-quorum')
  },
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
    deadlineMs: minutes(8),
    requires: ['power'],
    procedures: { 'recover-quorum': {} },
    async body(drill) {
      await drill.operator()
      const gone = await drill.cluster.standbys()
      await drill.inject(hostLost(gone.join(',')))
      const recovery = drill.runProcedure('recover-quorum', { values: { gone: gone.join(' ') } })
      // Power the machines on once clients are served: the procedure may need them for new nodes.
      const served = drill.served()
      await Promise.race([served, recovery.then(() => served)])
      await drill.heal()
      await recovery
      await drill.wait(
        'time for old nodes to take the lead',
        seconds(15) + drill.cluster.electionSlackMs,
      )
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
