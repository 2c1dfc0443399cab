import {
  backupRestores,
  type Drill,
  incident,
  kill,
  NotYet,
  noLostWrites,
  noOutage,
  plannedFailover,
  rto,
  runbook,
  scenario,
  step,
  transitDown,
  transitSealed,
  transitTokenRevoked,
} from 'vault-drill'
import { stops } from './support/failed-step.ts'

const cluster = { seal: 'transit' } as const

export default {
  down: scenario(
    'The transit auto-unseal server is down: the cluster serves, but no node can unseal',
    {
      suites: ['weekly'],
      cluster,
      objectives: [noOutage(), noLostWrites()],
      fault: transitDown(),
      uses: [kill('standby')],
      async repair(drill) {
        const [node = ''] = await drill.cluster.standbys()
        await drill.inject(kill(node))
        await drill.cluster.server(node).start()
        await drill.until(`${node} gives up`, () => hasGivenUp(drill, node), '1min')
        await drill.heal()
      },
    },
  ),

  sealed: scenario('All servers restart while the unsealing server is sealed', {
    suites: ['weekly'],
    cluster,
    objectives: [rto(), noLostWrites()],
    fault: [transitSealed(), kill('all')],
    repair: [runbook('unseal-transit'), step('clients are served', ({ served }) => served())],
  }),

  'token-revoked': scenario('The token of the seal is revoked, which breaks snapshots silently', {
    keywords: ['expired token', '13130'],
    suites: ['weekly'],
    cluster,
    // Expect a failover, because the procedure makes the leader step down once.
    objectives: [plannedFailover(), noLostWrites()],
    requires: ['threeNodesOrMore'],
    steps: [
      incident(transitTokenRevoked(), {
        lasts: '1s',
        uses: [runbook('backup'), runbook('renew-seal-token')],
        async repair(drill) {
          await drill.check({ id: 'backup-fails', title: 'the backup fails' }, true, async () => {
            return stops(drill.runProcedure('backup'))
          })
          await drill.check({ id: 'no-bad-backup', title: 'it has stored' }, [], async () =>
            (await drill.backups()).map(({ path }) => path),
          )
          await drill.runProcedure('renew-seal-token')
        },
      }),
      runbook('backup'),
      backupRestores(),
    ],
  }),
}

/** Checks that a server has exited or stays sealed, as it does if its seal fails at start-up. */
async function hasGivenUp({ cluster }: Drill, node: string): Promise<true> {
  const health = (await cluster.healths()).get(node)
  const hasExited = (await cluster.server(node).state())?.running === false
  if (health !== 'sealed' && !hasExited) throw new NotYet(`it is ${health ?? 'starting'}`)
  return true
}
