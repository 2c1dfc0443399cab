import { balancerKilled, noLostWrites, rto, runbook, scenario } from 'vault-drill'

// There is one load balancer, so its loss is an outage until it is restarted.
export default scenario('The load balancer fails while the cluster is healthy', {
  suites: ['nightly'],
  fault: balancerKilled(),
  repair: runbook('restart-balancer'),
  objectives: [rto(), noLostWrites()],
})
