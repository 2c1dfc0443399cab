import { kill, noLostWrites, noOutage, runbook, scenario } from 'vault-drill'

export default scenario('A standby is killed, and clients notice nothing', {
  suites: ['smoke', 'nightly'],
  fault: kill('standby'),
  repair: runbook('start-nodes'),
  objectives: [noOutage(), noLostWrites()],
})
