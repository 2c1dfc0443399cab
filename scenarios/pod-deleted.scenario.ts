import { failover, noLostWrites, podDeleted, scenario } from 'vault-drill'

export default scenario('Failover: the pod of the leader is force-deleted', {
  suites: ['nightly'],
  fault: podDeleted('leader'),
  objectives: [failover(), noLostWrites()],
})
