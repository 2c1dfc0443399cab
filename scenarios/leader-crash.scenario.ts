import { failover, kill, noLostWrites, runbook, scenario } from 'vault-drill'

export default scenario('The leader is killed while clients write', {
  suites: ['smoke', 'nightly'],
  fault: kill('leader'),
  repair: runbook('start-nodes'),
  objectives: [failover(), noLostWrites()],
})
