import {
  crash,
  kmsKeyPendingDeletion,
  NotYet,
  noLostWrites,
  rto,
  scenario,
  seconds,
} from 'vault-drill'

export default scenario('Shamir unseal: all servers restart sealed, and key holders unseal them', {
  keywords: ['unseal', 'key shares'],
  suites: ['nightly'],
  cluster: { seal: 'shamir' },
  objectives: [rto(), noLostWrites()],
  requires: ['oneNodeOrMore'],
  procedures: { 'unseal-nodes': {} },
  async body(drill) {
    await drill.operator()
    // With KMS auto-unseal, only a procedure of the user runs here, while the key is lost.
    const hasKms = drill.cluster.data.options.seal === undefined
    await drill.inject(...(hasKms ? [kmsKeyPendingDeletion()] : []), crash('all'))
    // The unseal procedure expects running servers, so start them if no service manager does.
    if (drill.cluster.names.service.restart === 'no') await drill.heal({ only: 'crash' })
    const allAreSealed = async () => {
      const states = [...(await drill.cluster.healths()).values()]
      if (states.some((each) => each !== 'sealed')) throw new NotYet(states.join(', '))
    }
    const withinMs = seconds(drill.cluster.names.service.restartSec + 60)
    await drill.until('all nodes are sealed', allAreSealed, withinMs)
    await drill.runProcedure('unseal-nodes')
    await drill.served()
  },
})
