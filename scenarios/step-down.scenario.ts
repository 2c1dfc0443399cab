import { failover, noLostWrites, runbook, scenario, stepDown, stop } from 'vault-drill'

const objectives = [failover(), noLostWrites()]

export default {
  api: scenario('The leader steps down through the API, as before maintenance', {
    suites: ['weekly'],
    fault: stepDown(),
    objectives,
  }),
  stop: scenario('The leader is stopped gracefully, and steps down first', {
    suites: ['nightly'],
    fault: stop('leader'),
    repair: runbook('start-nodes'),
    objectives,
  }),
}
