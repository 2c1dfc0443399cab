import {
  minutes,
  noLostWrites,
  podPartitioned,
  recovery,
  runbook,
  scenario,
  seconds,
} from 'vault-drill'

const source = 'HLD, production environment'

export default scenario('The leader is cut off, and Kubernetes still sends clients to it', {
  source,
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: podPartitioned('leader'),
  aloneMs: seconds(8), // the report then says where the Service sends clients
  repair: runbook('host-lost'),
  objectives: [recovery(minutes(1), { source: 'ours' }), noLostWrites({ source })],
})
