import { balancerKilled, noLostWrites, rto, runbook, scenario } from 'vault-drill'

// The design has one balancer: its loss is an outage until somebody restarts it.
export default scenario('The balancer is lost, while the cluster is well', {
  suites: ['nightly'],
  fault: balancerKilled(),
  repair: runbook('restart-balancer'),
  objectives: [rto(), noLostWrites()],
})
