import { noLostWrites, noOutage, podAndDiskDeleted, scenario } from 'vault-drill'

export default scenario('A standby loses its pod and its volume, and rejoins with an empty one', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: podAndDiskDeleted('standby'),
  objectives: [noOutage(), noLostWrites()],
})
