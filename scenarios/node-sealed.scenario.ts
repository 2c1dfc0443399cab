import { failover, noLostWrites, runbook, scenario, seal } from 'vault-drill'

export default scenario('The leader is sealed, and restarts with auto-unseal', {
  suites: ['nightly'],
  cluster: { seal: 'awskms' },
  fault: seal(),
  repair: runbook('start-nodes'),
  objectives: [failover(), noLostWrites()],
})
