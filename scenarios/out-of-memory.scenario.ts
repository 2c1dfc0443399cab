import {
  type Drill,
  failover,
  NotYet,
  noLostWrites,
  outOfMemory,
  runbook,
  scenario,
  step,
} from 'vault-drill'

export default scenario('The leader runs out of memory, and is killed at each restart', {
  keywords: ['oom', 'memory limit', 'crash loop'],
  suites: ['weekly'],
  objectives: [failover(), noLostWrites()],
  // The code injects the fault itself, so that it sees every restart.
  steps: [
    step('the leader crashes in a loop, and is repaired', crashInLoop, {
      uses: [outOfMemory('leader'), runbook('out-of-memory')],
    }),
  ],
})

async function crashInLoop(drill: Drill): Promise<void> {
  const { cluster } = drill
  const { restart, restartSec, startLimitBurst } = cluster.names.service
  const decisions: string[] = []
  using watch = new DisposableStack()
  watch.defer(cluster.watchRestarts((_, decision) => decisions.push(decision)))
  await drill.inject(outOfMemory('leader'))
  // Some restart policies never give up. The procedure then starts during the crash loop.
  const hasRetried = () => {
    if (restart === 'no' || decisions.includes('gives-up')) return true
    if (decisions.length <= startLimitBurst + 1) throw new NotYet(`${decisions.length} kills`)
    return true
  }
  const within = `${(startLimitBurst + 2) * (restartSec + 10)}s`
  await drill.until('the service manager has given up', hasRetried, within)
  await drill.runProcedure('out-of-memory')
}
