import { failover, hostLost, noLostWrites, runbook, scenario } from 'vault-drill'

export default scenario('Failover without an operator: the host of the leader loses power', {
  suites: ['weekly'],
  fault: hostLost('leader'),
  repair: runbook('host-lost'),
  objectives: [failover(), noLostWrites()],
})
