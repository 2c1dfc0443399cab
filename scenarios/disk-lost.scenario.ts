import { noLostWrites, noOutage, podAndDiskDeleted, scenario } from 'vault-drill'

const source = 'HLD, production environment'

export default scenario('A standby loses its disk and its pod, and comes back with an empty disk', {
  source,
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: podAndDiskDeleted('standby'),
  objectives: [noOutage({ source }), noLostWrites({ source })],
})
