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

const common = { suites: ['kubernetes'], on: 'kubernetes' } as const

const upgradeTwoMachines = async (drill: Drill) => {
  await drill.inject(drained('leader,standby'))
  await drill.wait('the machines are upgraded', seconds(20))
}

export default {
  'your-values': scenario('Somebody drains two machines at once, and only one node may leave', {
    ...common,
    async body(drill) {
      await upgradeTwoMachines(drill)
      await drill.leaveAlone(seconds(8))
    },
    objectives: [failover(), noLostWrites()],
  }),

  // This is what the setting is for. With values that switch it off, the scenario above fails.
  'no-budget': scenario('Without a disruption budget, a drain takes two nodes, and nobody leads', {
    ...common,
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
      await upgradeTwoMachines(drill)
      await drill.until('the drain has taken two pods', async () => {
        const now = await pods()
        const left = before.filter((id) => now.includes(id)).length
        if (left > 1) throw new NotYet(`${left} are left`)
      })
      await drill.heal()
    },
    objectives: [rto(), noLostWrites()],
  }),
}
