import { noLostWrites, plannedFailover, runbook, scenario, step } from 'vault-drill'

export default {
  'to-kms': scenario('Seal migration from Shamir to KMS auto-unseal', {
    suites: ['weekly'],
    cluster: { seal: 'shamir' },
    objectives: [plannedFailover(), noLostWrites()],
    requires: ['threeNodesOrMore'],
    steps: [
      runbook('migrate-seal'),
      step('the nodes unseal themselves', async (drill) => {
        await drill.check('the seal', 'awskms', async () => {
          const vault = drill.cluster.vault('balancer')
          return (await vault.call<{ type: string }>('GET', 'sys/seal-status')).type
        })
        // Each restart fails unless the node unseals itself through the KMS.
        for (const node of await drill.cluster.standbys()) await drill.restart(node)
      }),
    ],
  }),
}
