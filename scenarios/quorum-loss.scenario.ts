import { hostDestroyed, kill, noLostWrites, rto, runbook, scenario } from 'vault-drill'

/** The remaining nodes may lack the last writes, so lost writes are only reported. */
const disksLost = scenario('Quorum loss: most nodes are lost with their disks', {
  suites: ['nightly'],
  objectives: [rto()],
  needs: ['machine'],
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

export default {
  'disks-kept': scenario('Quorum loss: all servers are killed, and keep their disks', {
    suites: ['nightly'],
    fault: kill('all'),
    repair: runbook('start-nodes'),
    objectives: [rto(), noLostWrites()],
  }),
  'disks-lost': disksLost,
  'three-of-five': { ...disksLost, suites: ['weekly'], cluster: { nodes: 5 } },
}
