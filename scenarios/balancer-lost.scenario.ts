import { balancerKilled, noLostWrites, recovery, runbook, scenario, seconds } from 'vault-drill'

// The design has one balancer: its loss is an outage until somebody restarts it.
export default scenario('The balancer is lost, while the cluster is well', {
  source: 'RB 2',
  suites: ['nightly', 'runbook'],
  fault: balancerKilled(),
  repair: runbook('restart-balancer'),
  objectives: [
    recovery(seconds(30), { source: 'ours' }),
    noLostWrites({ source: 'HLD, single node failure' }),
  ],
})
