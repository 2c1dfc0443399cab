import { noLostWrites, podDeleted, recovery, scenario, seconds } from 'vault-drill'

const source = 'HLD, production environment'

export default scenario('The pod of the leader is deleted by force', {
  source,
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: podDeleted('leader'),
  objectives: [recovery(seconds(10), { source: 'ours' }), noLostWrites({ source })],
})
