import {
  backupDamaged,
  type Drill,
  hostDestroyed,
  incident,
  rpo,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'

// The sandbox's bucket has versioning. "snapshot rpo" shows whether the real bucket has it too.
export default scenario('Someone deletes all backups of a versioned bucket, and then all nodes', {
  keywords: ['snapshot-restore', 'attack', 'ransomware', 'versioning'],
  suites: ['weekly'],
  objectives: [rto(), rpo()],
  steps: [
    runbook('backup'),
    step('all backups are deleted', deleteBackups, { uses: [backupDamaged('deleted')] }),
    incident(hostDestroyed('all'), { repair: runbook('restore-cluster') }),
  ],
})

async function deleteBackups({ backups, inject }: Drill): Promise<void> {
  // The fault deletes the newest object, which may be a checksum file.
  while ((await backups()).length > 0) await inject(backupDamaged('deleted'))
}
