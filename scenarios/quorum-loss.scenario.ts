import {
  hostDestroyed,
  kill,
  minutes,
  noLostWrites,
  recovery,
  runbook,
  scenario,
} from 'vault-drill'

const source = 'RB 1: recovery within 30 min'

/** The nodes that are left may not have the last writes, so their number is found and not objective. */
const disksLost = scenario('Most nodes are lost with their disks', {
  source,
  suites: ['nightly', 'runbook'],
  objectives: [recovery(minutes(30), { source, includesManualSteps: true })],
  procedures: { 'recover-quorum': {} },
  async body(drill) {
    const { cluster } = drill
    const left = (await cluster.standbys()).slice(0, (cluster.nodes.length - 1) / 2)
    const lost = cluster.nodes.filter((node) => !left.includes(node))
    await drill.operator()
    await drill.inject(hostDestroyed(lost.join(',')))
    await drill.runProcedure('recover-quorum')
    await drill.check('nodes that were left and do not vote', [], async () => {
      const voters = await cluster.voters()
      return left.filter((node) => !voters.includes(node))
    })
  },
})

export default {
  'disks-kept': scenario('All servers are killed; their disks are well', {
    source,
    suites: ['nightly', 'runbook'],
    fault: kill('all'),
    repair: runbook('start-nodes'),
    objectives: [
      recovery(minutes(30), { source, includesManualSteps: true }),
      noLostWrites({ source }),
    ],
  }),
  'disks-lost': disksLost,
  'three-of-five': { ...disksLost, suites: ['weekly'], cluster: { nodes: 5 } },
}
