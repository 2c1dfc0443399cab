import { hostDestroyed, minutes, noEmptyVault, rpo, rto, runbook, scenario } from 'vault-drill'

export default scenario('Snapshot restore: all nodes are lost with their disks', {
  keywords: ['snapshot-restore', 'backup', 'disaster recovery'],
  suites: ['smoke', 'nightly'],
  before: runbook('backup'),
  fault: hostDestroyed('all'),
  repair: runbook('restore-cluster'),
  objectives: [rto(), rpo(), noEmptyVault({ informational: true })],
  deadlineMs: minutes(8),
})
