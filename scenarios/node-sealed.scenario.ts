import { noLostWrites, recovery, runbook, scenario, seal, seconds } from 'vault-drill'

export default scenario('Somebody seals the leader', {
  source: 'RB 5.1',
  suites: ['nightly'],
  fault: seal(),
  repair: runbook('start-nodes'),
  objectives: [
    recovery(seconds(5), { source: 'HLD, leader failure' }),
    noLostWrites({ source: 'HLD, leader failure' }),
  ],
})
