import { failover, NotYet, noLostWrites, outOfMemory, scenario } from 'vault-drill'

export default scenario('The leader runs out of memory, and is killed at each restart', {
  keywords: ['oom', 'memory limit', 'crash loop'],
  suites: ['weekly'],
  requires: ['memory'],
  objectives: [failover(), noLostWrites()],
  procedures: { 'out-of-memory': {} },
  async body(drill) {
    const { cluster } = drill
    const { restart, restartSec, startLimitBurst } = cluster.names.service
    const decisions: string[] = []
    using watch = new DisposableStack()
    watch.defer(cluster.watchRestarts((_, decision) => decisions.push(decision)))
    await drill.operator()
    await drill.inject(outOfMemory('leader'))
    // Some restart policies never give up. The procedure then starts during the crash loop.
    const hasRetried = () => {
      if (restart === 'no' || decisions.includes('gives-up')) return
      if (decisions.length <= startLimitBurst + 1) throw new NotYet(`${decisions.length} kills`)
    }
    const withinMs = (startLimitBurst + 2) * (restartSec + 10) * 1000
    await drill.until('the service manager has given up', hasRetried, withinMs)
    await drill.runProcedure('out-of-memory')
  },
})
