import { kill, noLostWrites, noOutage, runbook, scenario } from 'vault-drill'

export default scenario('A standby is killed, without an outage', {
  suites: ['weekly'],
  fault: kill('standby'),
  repair: runbook('start-nodes'),
  objectives: [noOutage(), noLostWrites()],
})
