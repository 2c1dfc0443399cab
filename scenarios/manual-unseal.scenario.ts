import { kill, NotYet, noLostWrites, rto, scenario } from 'vault-drill'

export default scenario('Shamir unseal: all servers restart sealed, and key holders unseal them', {
  keywords: ['unseal', 'key shares'],
  suites: ['nightly'],
  cluster: { seal: 'shamir' },
  objectives: [rto(), noLostWrites()],
  needs: ['process'],
  procedures: { 'unseal-nodes': {} },
  minNodes: 1,
  async body(drill) {
    await drill.operator()
    await drill.inject(kill('all'))
    // As systemd or Docker would restart them. An unseal procedure begins with servers that run.
    await drill.heal({ only: 'kill' })
    await drill.until('all nodes are sealed', async () => {
      const states = [...(await drill.cluster.healths()).values()]
      if (states.some((each) => each !== 'sealed')) throw new NotYet(states.join(', '))
    })
    await drill.runProcedure('unseal-nodes')
    await drill.served()
  },
})
