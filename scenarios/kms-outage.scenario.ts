import {
  awsUnreachable,
  failover,
  kill,
  kmsKeyPendingDeletion,
  NotYet,
  noLostWrites,
  noOutage,
  rto,
  scenario,
  seconds,
} from 'vault-drill'

const cluster = { seal: 'awskms' } as const

export default {
  // A running server calls the KMS only every 10 min, so a slow KMS or disabled key acts the same.
  refused: scenario('The KMS refuses connections for 5 s, and an unsealed cluster keeps serving', {
    suites: ['smoke', 'nightly'],
    cluster,
    fault: awsUnreachable('all'),
    lastsMs: seconds(5),
    objectives: [noOutage(), noLostWrites()],
  }),

  // A new leader calls the KMS before it serves. A KMS that hangs would add about 10 s.
  failover: scenario('Failover during a KMS outage: the leader is killed', {
    suites: ['weekly'],
    cluster,
    fault: [awsUnreachable('all'), kill('leader')],
    lastsMs: seconds(30),
    objectives: [failover(), noLostWrites()],
  }),

  'key-disabled-restart': scenario(
    'Auto-unseal fails: all servers restart while the KMS key is pending deletion',
    {
      suites: ['nightly'],
      cluster,
      objectives: [rto(), noLostWrites()],
      requires: ['oneNodeOrMore'],
      procedures: { 'restore-key': {} },
      async body(drill) {
        await drill.operator()
        await drill.inject(kmsKeyPendingDeletion(), kill('all'))
        await drill.heal({ only: 'kill' })
        await drill.until('all nodes are sealed', async () => {
          const states = [...(await drill.cluster.healths()).values()]
          if (states.some((each) => each !== 'sealed')) throw new NotYet(states.join(', '))
        })
        await drill.runProcedure('restore-key')
        await drill.served()
      },
    },
  ),
}
