import { noLostWrites, recovery, runbook, scenario, seconds, stepDown, stop } from 'vault-drill'

const source = 'HLD, leader failure'
const objectives = [recovery(seconds(5), { source }), noLostWrites({ source })]

export default {
  api: scenario('The leader hands over by its API, as before planned work', {
    source,
    suites: ['nightly'],
    fault: stepDown(),
    objectives,
  }),
  stop: scenario('The leader is stopped and hands over first', {
    source,
    suites: ['nightly'],
    fault: stop('leader'),
    repair: runbook('start-nodes'),
    objectives,
  }),
}
