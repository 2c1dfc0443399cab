import {
  dataFileDamaged,
  emptyNodeJoins,
  failover,
  hostDestroyed,
  incident,
  noLostWrites,
  noOutage,
  repairTime,
  runbook,
  scenario,
} from 'vault-drill'

const repair = runbook('replace-node')
const inTime = repairTime()

export default {
  standby: scenario('A standby is lost with its disk, and replaced by a new host', {
    suites: ['nightly'],
    steps: [emptyNodeJoins(), incident(hostDestroyed('standby'), { repair })],
    objectives: [noOutage(), inTime, noLostWrites()],
  }),
  'two-of-five': scenario('Two of five nodes are lost with their disks, and replaced', {
    suites: ['weekly'],
    cluster: { nodes: 5 },
    fault: hostDestroyed('leader,standby'),
    repair,
    objectives: [failover(), inTime, noLostWrites()],
  }),
  'damaged-disk': scenario('The data file of a standby is damaged, and the node replaced', {
    suites: ['nightly'],
    fault: dataFileDamaged('standby'),
    repair,
    objectives: [noOutage(), inTime, noLostWrites()],
  }),
}
