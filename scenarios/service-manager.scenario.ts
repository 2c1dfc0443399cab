import {
  awsUnreachable,
  crash,
  type Drill,
  failover,
  NotYet,
  noLostWrites,
  noOutage,
  runbook,
  scenario,
} from 'vault-drill'

export default {
  restart: scenario('The leader crashes, and its service manager restarts it without a procedure', {
    keywords: ['systemd', 'restart policy'],
    suites: ['weekly'],
    objectives: [failover(), noLostWrites()],
    requires: ['autoRestart'],
    fault: crash('leader'),
    async repair(drill) {
      const { cluster } = drill
      const [node = ''] = drill.targets
      const wanted = cluster.setup.seal === 'shamir' ? 'sealed' : 'unsealed'
      await drill.check(`the server comes back ${wanted}`, wanted, () =>
        comesBack(drill, node, wanted),
      )
      await drill.served()
      // The scenario manual-unseal tests unsealing. Here vault-drill stands in for the key holders.
      if (wanted === 'sealed') await drill.heal()
    },
  }),

  'start-limit': scenario('A standby hits its start limit during a KMS outage, and stays down', {
    keywords: ['systemd', 'reset-failed'],
    suites: ['weekly'],
    cluster: { seal: 'awskms' },
    objectives: [noOutage(), noLostWrites()],
    requires: ['logins', 'startLimit'],
    fault: awsUnreachable('standby'),
    uses: [crash('standby'), runbook('start-nodes')],
    async repair(drill) {
      const { cluster } = drill
      const [node = ''] = drill.targets
      const { restartSec, startLimitBurst } = cluster.names.service
      let hasGivenUp = false
      using watch = new DisposableStack()
      watch.defer(
        cluster.watchRestarts((each, decision) => {
          if (each === node) hasGivenUp = decision === 'gives-up'
        }),
      )
      await drill.inject(crash(node))
      const givesUp = () => {
        if (!hasGivenUp) throw new NotYet('it restarts the server')
        return true
      }
      const within = `${60 + (startLimitBurst + 1) * restartSec}s`
      await drill.until('the service manager gives up', givesUp, within)
      await drill.heal({ only: 'aws-unreachable' })
      await drill.runProcedure('start-nodes')
    },
  }),
}

/** Waits until the node is in the state `wanted` (`sealed` or `unsealed`), and returns it. */
function comesBack(drill: Drill, node: string, wanted: string): Promise<string> {
  const isBack = async () => {
    const health = (await drill.cluster.healths()).get(node) ?? 'unreachable'
    const seen = health === 'leader' || health === 'standby' ? 'unsealed' : health
    if (seen !== wanted) throw new NotYet(`it is ${seen}`)
    return seen
  }
  const within = `${drill.cluster.names.service.restartSec + 60}s`
  return drill.until(`${node} is ${wanted}`, isBack, within)
}
