import { type Drill, noLostWrites, rto, runbook, scenario, secondInit } from 'vault-drill'
import { stops } from './support/failed-step.ts'

/** Maps each node to the start time of its server, or to `false` if it is not running. */
async function findStarts({ cluster }: Drill, nodes: readonly string[]) {
  const starts = nodes.map(async (node) => {
    const state = await cluster.server(node).state()
    return [node, state?.running === true && state.startedAt] as const
  })
  return Object.fromEntries(await Promise.all(starts))
}

// Reproduces canonical/vault-k8s-operator #412.
export default scenario('A new node is initialized instead of joined, and leads a second cluster', {
  keywords: ['split-brain', 'two clusters'],
  suites: ['nightly'],
  objectives: [rto(), noLostWrites()],
  fault: secondInit('standby'),
  uses: [runbook('writes-fail'), runbook('two-clusters')],
  async repair(drill) {
    const { nodes } = drill.cluster
    const [foreign = ''] = drill.targets

    // Half of all writes fail, so an operator would try the procedure writes-fail first.
    const before = await findStarts(drill, nodes)
    await drill.check({ id: 'refused', title: 'writes-fail stops' }, true, async () => {
      return stops(drill.runProcedure('writes-fail'))
    })
    const isUnchanged = await drill.check(
      { id: 'nothing-stopped', title: 'the servers have run since' },
      before,
      () => findStarts(drill, nodes),
    )
    if (!isUnchanged) return

    const real = nodes.filter((node) => node !== foreign)
    const ofReal = await findStarts(drill, real)
    await drill.runProcedure('two-clusters')
    await drill.check(
      { id: 'real-cluster-kept', title: 'the servers of the real cluster have run since' },
      ofReal,
      () => findStarts(drill, real),
    )
  },
})
