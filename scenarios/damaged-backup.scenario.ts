import { backupDamaged, hostDestroyed, minutes, rpo, rto, scenario } from 'vault-drill'

export default scenario('The newest snapshot is damaged, so the one before is restored', {
  keywords: ['snapshot-restore', 'checksum'],
  suites: ['weekly'],
  requires: ['machine', 'oneNodeOrMore'],
  procedures: { backup: {}, 'restore-cluster': {} },
  objectives: [rto(), rpo()],
  deadlineMs: minutes(8),
  async body(drill) {
    await drill.runProcedure('backup')
    await drill.runProcedure('backup')
    await drill.inject(backupDamaged('flipped'))
    await drill.inject(hostDestroyed('all'))
    const refusal = 'is not the file that was saved'
    await drill.check('the restore stops at the damaged snapshot', refusal, async () => {
      const error = await drill.runProcedure('restore-cluster').then(() => 'it went on', String)
      return error.includes(refusal) ? refusal : error
    })
    // The operator deletes the damaged snapshot, and retries.
    await drill.inject(backupDamaged('deleted'))
    await drill.runProcedure('restore-cluster')
  },
})
