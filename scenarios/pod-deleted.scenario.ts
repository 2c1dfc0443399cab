import { failover, noLostWrites, podDeleted, scenario } from 'vault-drill'

export default scenario('The pod of the leader is deleted by force', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: podDeleted('leader'),
  objectives: [failover(), noLostWrites()],
})
