import { noLostWrites, recovery, scenario, seconds, serverCrashed } from 'vault-drill'

const source = 'HLD, production environment'

export default scenario('The leader crashes, and Kubernetes starts it again', {
  source,
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: serverCrashed('leader'),
  objectives: [recovery(seconds(10), { source: 'ours' }), noLostWrites({ source })],
})
