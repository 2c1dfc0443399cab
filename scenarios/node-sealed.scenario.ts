import { failover, noLostWrites, runbook, scenario, seal } from 'vault-drill'

export default scenario('The leader is sealed, and an operator brings it back', {
  suites: ['nightly'],
  fault: seal(),
  repair: runbook('start-nodes'),
  objectives: [failover(), noLostWrites()],
})
