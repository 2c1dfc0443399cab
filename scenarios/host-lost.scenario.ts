import { hostLost, noLostWrites, recovery, runbook, scenario, seconds } from 'vault-drill'

const source = 'HLD, production environment'

export default scenario('The machine of the leader loses power, and nobody is on call', {
  source,
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: hostLost('leader'),
  aloneMs: seconds(95),
  repair: runbook('host-lost'),
  objectives: [recovery(seconds(90), { source: 'ours' }), noLostWrites({ source })],
})
