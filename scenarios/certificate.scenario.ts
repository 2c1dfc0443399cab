import { certificateExpired, noLostWrites, noOutage, rto, scenario } from 'vault-drill'
import { bringCertificate } from './support/certificate.ts'

export default {
  renewed: scenario('The TLS certificate of a node is renewed without an outage', {
    suites: ['weekly'],
    requires: ['tls', 'certificates'],
    objectives: [noOutage(), noLostWrites()],
    procedures: { 'renew-certificate': {} },
    async body(drill) {
      const last = drill.cluster.nodes.at(-1) ?? ''
      await drill.operator()
      await bringCertificate(drill, last)
      await drill.runProcedure('renew-certificate', { values: { node: last } })
    },
  }),

  // All nodes are healthy, and the load balancer sends clients to a leader that they do not trust.
  expired: scenario('The TLS certificate of the leader expires, and new connections fail', {
    suites: ['nightly'],
    requires: ['tls', 'certificates', 'oneNodeOrMore'],
    objectives: [rto(), noLostWrites()],
    procedures: { 'renew-certificate': {} },
    async body(drill) {
      const leader = await drill.cluster.waitForLeader()
      await drill.operator()
      await bringCertificate(drill, leader)
      await drill.inject(certificateExpired(leader))
      await drill.runProcedure('renew-certificate')
    },
  }),
}
