import { kill, rto, runbook, scenario } from 'vault-drill'

export default {
  valid: scenario('Both standbys are killed', {
    fault: kill('standbys'),
    repair: runbook('start-nodes'),
    objectives: [rto('1min')],
  }),
  invalid: scenario('The leader is killed', {
    fault: kill('leader'),
    objectives: [rto('soon')],
  }),
}
