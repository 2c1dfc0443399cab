import { noLostWrites, noOutage, podAndDiskDeleted, scenario } from 'vault-drill'

export default scenario('A standby loses its disk and its pod, and comes back with an empty disk', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: podAndDiskDeleted('standby'),
  objectives: [noOutage(), noLostWrites()],
})
