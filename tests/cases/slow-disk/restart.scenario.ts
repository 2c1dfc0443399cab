import { diskSlow, noLostWrites, rto, scenario } from 'vault-drill'

export default scenario('The server restarts on a slow disk', {
  fault: diskSlow('leader', '50ms'),
  objectives: [rto(), noLostWrites()],
  async repair(drill) {
    const node = await drill.cluster.waitForLeader()
    await drill.cluster.process.crash(node)
    await drill.cluster.waitForLeader()
    await drill.check('each write still waits for two syncs', true, async () => {
      const times: number[] = []
      for (let i = 0; i < 5; i++) {
        const startMs = performance.now()
        await drill.vault.write('secret/data/vault-drill/canary', { data: {} })
        times.push(performance.now() - startMs)
      }
      return Math.min(...times) >= 100
    })
  },
})
