import {
  type Drill,
  drained,
  failover,
  NotYet,
  noLostWrites,
  rto,
  scenario,
  seconds,
} from 'vault-drill'

const common = { suites: ['nightly'], needs: ['drain', 'power'] } as const

const drainTwoHosts = async (drill: Drill) => {
  await drill.inject(drained('leader,standby'))
  await drill.wait('the hosts are upgraded', seconds(20))
}

export default {
  'your-values': scenario(
    'Two hosts are drained at once, and the disruption budget evicts only one pod',
    {
      ...common,
      async body(drill) {
        await drainTwoHosts(drill)
        await drill.leaveAlone(seconds(8))
      },
      objectives: [failover(), noLostWrites()],
    },
  ),

  // This is what the setting is for. With Helm values that disable it, the scenario above fails.
  'no-budget': scenario(
    'Without a disruption budget, a drain evicts two pods, and the quorum is lost',
    {
      ...common,
      procedures: { 'start-nodes': {} },
      async body(drill) {
        const host = await drill.cluster.operator()
        const pods = async () =>
          (
            await host.script(
              "kubectl get pods -l component=server -o jsonpath='{.items[*].metadata.uid}'",
            )
          ).split(' ')
        const before = await pods()
        await host.script('kubectl delete pdb --all')
        await drainTwoHosts(drill)
        await drill.until('the drain has evicted two pods', async () => {
          const now = await pods()
          const left = before.filter((id) => now.includes(id)).length
          if (left > 1) throw new NotYet(`${left} are left`)
        })
        await drill.heal()
        // The new pods are sealed, so the quorum needs the key holders.
        if (drill.cluster.data.options.seal === 'shamir') await drill.runProcedure('start-nodes')
      },
      objectives: [rto(), noLostWrites()],
    },
  ),
}
