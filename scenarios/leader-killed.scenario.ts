import { failover, noLostWrites, scenario, serverCrashed } from 'vault-drill'

export default scenario('The leader crashes, and Kubernetes starts it again', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  fault: serverCrashed('leader'),
  objectives: [failover(), noLostWrites()],
})
