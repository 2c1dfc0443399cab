import {
  dataFileDamaged,
  hostDestroyed,
  minutes,
  noLostWrites,
  noOutage,
  recovery,
  repairWithin,
  runbook,
  scenario,
  seconds,
} from 'vault-drill'

const source = 'RB 4.2'
const repair = runbook('replace-node')
const inTime = repairWithin(minutes(15), { source })

export default {
  standby: scenario('A standby is lost with its disk, and replaced by an empty machine', {
    source,
    suites: ['nightly', 'runbook'],
    fault: hostDestroyed('standby'),
    repair,
    objectives: [noOutage({ source }), inTime, noLostWrites({ source })],
  }),
  leader: scenario('The leader is lost with its disk, and replaced by an empty machine', {
    source,
    suites: ['nightly', 'runbook'],
    fault: hostDestroyed('leader'),
    repair,
    objectives: [
      recovery(seconds(5), { source: 'HLD, leader failure' }),
      inTime,
      noLostWrites({ source }),
    ],
    deadlineMs: minutes(5),
  }),
  'two-of-five': scenario('Two of five nodes are lost with their disks, and replaced', {
    source,
    suites: ['weekly'],
    cluster: { nodes: 5 },
    fault: hostDestroyed('leader,standby'),
    repair,
    objectives: [
      recovery(seconds(5), { source: 'HLD, leader failure' }),
      inTime,
      noLostWrites({ source }),
    ],
  }),
  'damaged-disk': scenario('The data file of a standby is damaged, and the node replaced', {
    source: 'RB 6.2',
    suites: ['nightly'],
    fault: dataFileDamaged('standby'),
    repair,
    objectives: [noOutage({ source: 'RB 6.2' }), inTime, noLostWrites({ source: 'RB 6.2' })],
  }),
}
