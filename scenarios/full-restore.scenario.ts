import { hostDestroyed, minutes, rpo, rto, runbook, scenario } from 'vault-drill'

export default scenario('All nodes are lost with their disks, and come back from the backup', {
  suites: ['smoke', 'nightly'],
  before: runbook('backup'),
  fault: hostDestroyed('all'),
  repair: runbook('restore-cluster'),
  objectives: [rto(), rpo()],
  deadlineMs: minutes(8),
})
