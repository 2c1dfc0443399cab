import { failover, noLostWrites, runbook, scenario, seal } from 'vault-drill'

export default scenario('Somebody seals the leader', {
  suites: ['nightly'],
  fault: seal(),
  repair: runbook('start-nodes'),
  objectives: [failover(), noLostWrites()],
})
