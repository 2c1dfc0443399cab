import { failover, noLostWrites, runbook, scenario, stepDown, stop } from 'vault-drill'

const objectives = [failover(), noLostWrites()]

export default {
  api: scenario('The leader hands over by its API, as before planned work', {
    suites: ['nightly'],
    fault: stepDown(),
    objectives,
  }),
  stop: scenario('The leader is stopped and hands over first', {
    suites: ['nightly'],
    fault: stop('leader'),
    repair: runbook('start-nodes'),
    objectives,
  }),
}
