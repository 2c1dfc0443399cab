import { backupDamaged, hostDestroyed, incident, rpo, rto, runbook, scenario } from 'vault-drill'
import { stops } from './support/failed-step.ts'

export default scenario('The newest snapshot is damaged, so the one before is restored', {
  keywords: ['snapshot-restore', 'checksum'],
  suites: ['weekly'],
  objectives: [rto(), rpo()],
  steps: [
    runbook('backup'),
    runbook('backup'),
    incident([backupDamaged('flipped'), hostDestroyed('all')], {
      uses: [runbook('restore-cluster'), backupDamaged('deleted')],
      async repair(drill) {
        // A procedure may fall back to an older backup by itself. Its postcondition then judges it.
        if (!(await stops(drill.runProcedure('restore-cluster')))) return
        // The operator deletes the damaged snapshot, and retries.
        await drill.inject(backupDamaged('deleted'))
        await drill.runProcedure('restore-cluster')
      },
    }),
  ],
})
