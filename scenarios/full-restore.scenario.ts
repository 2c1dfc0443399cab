import { hostDestroyed, incident, noEmptyVault, rpo, rto, runbook, scenario } from 'vault-drill'

export default scenario('Snapshot restore: all nodes are lost with their disks', {
  keywords: ['snapshot-restore', 'backup', 'disaster recovery'],
  suites: ['smoke', 'nightly'],
  steps: [
    runbook('backup'),
    incident(hostDestroyed('all'), { repair: runbook('restore-cluster') }),
  ],
  objectives: [rto(), rpo(), noEmptyVault({ informational: true })],
})
