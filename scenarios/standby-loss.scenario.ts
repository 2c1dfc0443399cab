import { kill, noLostWrites, noOutage, runbook, scenario } from 'vault-drill'

const source = 'HLD, single node failure'

export default scenario('A standby is killed, and clients notice nothing', {
  source,
  suites: ['smoke', 'nightly'],
  fault: kill('standby'),
  repair: runbook('start-nodes'),
  objectives: [noOutage({ source }), noLostWrites({ source })],
})
