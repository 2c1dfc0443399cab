import { failover, noLostWrites, scenario, serverCrashed } from 'vault-drill'

export default scenario('Failover: the leader crashes, and Kubernetes restarts it', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: serverCrashed('leader'),
  objectives: [failover(), noLostWrites()],
})
