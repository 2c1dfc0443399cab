import { failover, hostLost, noLostWrites, runbook, scenario, seconds } from 'vault-drill'

export default scenario('The machine of the leader loses power, and nobody is on call', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: hostLost('leader'),
  aloneMs: seconds(95),
  repair: runbook('host-lost'),
  objectives: [failover(), noLostWrites()],
})
