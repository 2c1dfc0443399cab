import { failover, kill, noLostWrites, runbook, scenario } from 'vault-drill'

export default scenario('Failover: the leader is killed while clients write', {
  keywords: ['failover', 'election'],
  suites: ['smoke', 'nightly'],
  fault: kill('leader'),
  repair: runbook('start-nodes'),
  objectives: [failover(), noLostWrites()],
})
