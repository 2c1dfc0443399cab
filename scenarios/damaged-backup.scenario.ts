import { backupDamaged, hostDestroyed, minutes, rpo, rto, scenario } from 'vault-drill'
import { stops } from './support/failed-step.ts'

export default scenario('The newest snapshot is damaged, so the one before is restored', {
  keywords: ['snapshot-restore', 'checksum'],
  suites: ['weekly'],
  requires: ['oneNodeOrMore'],
  destroysHosts: true,
  procedures: { backup: {}, 'restore-cluster': {} },
  objectives: [rto(), rpo()],
  deadlineMs: minutes(8),
  async body(drill) {
    await drill.runProcedure('backup')
    await drill.runProcedure('backup')
    await drill.inject(backupDamaged('flipped'))
    await drill.inject(hostDestroyed('all'))
    // A procedure may fall back to an older backup by itself. Its postcondition then judges it.
    if (!(await stops(drill.runProcedure('restore-cluster')))) return
    // The operator deletes the damaged snapshot, and retries.
    await drill.inject(backupDamaged('deleted'))
    await drill.runProcedure('restore-cluster')
  },
})
