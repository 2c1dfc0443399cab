import {
  certificateExpired,
  type Drill,
  incident,
  noLostWrites,
  noOutage,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'

export default {
  renewed: scenario('The TLS certificate of a node is renewed without an outage', {
    suites: ['weekly'],
    requires: ['tls', 'certificates', 'threeNodesOrMore'],
    objectives: [noOutage(), noLostWrites()],
    steps: [
      step('the last node gets a new certificate', renewLast, {
        uses: [runbook('renew-certificate')],
      }),
    ],
  }),

  // All nodes are healthy, and the load balancer sends clients to a leader that they do not trust.
  expired: scenario('The TLS certificate of the leader expires, and new connections fail', {
    suites: ['nightly'],
    requires: ['tls', 'certificates'],
    objectives: [rto(), noLostWrites()],
    steps: [
      step('a new certificate is issued', async (drill) =>
        bringCertificate(drill, await drill.cluster.waitForLeader()),
      ),
      incident(certificateExpired('leader'), { repair: runbook('renew-certificate') }),
    ],
  }),
}

async function renewLast(drill: Drill): Promise<void> {
  const last = drill.cluster.nodes.at(-1) ?? ''
  await bringCertificate(drill, last)
  await drill.runProcedure('renew-certificate', { values: { node: last } })
}

/** Does the first, manual step of `renew-certificate`: it issues a new certificate for a node. */
async function bringCertificate({ cluster }: Drill, node: string): Promise<void> {
  const files = await cluster
    .need('certificates')
    .issue(node, '/root/runbook/work/renew-certificate')
  await (await cluster.operator()).put(files)
}
