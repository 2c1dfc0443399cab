import { kill, noLostWrites, recovery, runbook, scenario, seconds } from 'vault-drill'

export default scenario('The leader is killed while clients write', {
  source: 'HLD, leader failure',
  suites: ['smoke', 'nightly', 'runbook'],
  fault: kill('leader'),
  repair: runbook('start-nodes'),
  objectives: [
    recovery(seconds(5), { source: 'HLD, leader failure' }),
    recovery(seconds(1), {
      id: 'latency-spike',
      source: 'HLD, leader failure',
      isInformational: true,
    }),
    noLostWrites({ source: 'HLD, leader failure' }),
  ],
})
