import { dataFileDamaged, noLostWrites, noOutage, scenario } from 'vault-drill'

export default scenario('The disk of a standby is damaged, and a procedure replaces it', {
  suites: ['kubernetes'],
  on: 'kubernetes',
  objectives: [noOutage(), noLostWrites()],
  procedures: { 'replace-disk': {} },
  async body(drill) {
    const [node = ''] = await drill.cluster.standbys()
    await drill.operator()
    await drill.inject(dataFileDamaged(node))
    await drill.runProcedure('replace-disk', { values: { node } })
  },
})
