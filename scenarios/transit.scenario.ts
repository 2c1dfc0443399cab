import {
  type Drill,
  failover,
  kill,
  minutes,
  NotYet,
  noLostWrites,
  noOutage,
  rto,
  scenario,
  seconds,
  transitDown,
  transitSealed,
  transitTokenRevoked,
} from 'vault-drill'
import { fetchSnapshot } from '../harness/cluster/snapshot/from-server.ts'
import { listBackups } from '../harness/drill/checks/postconditions/backups.ts'
import { stops } from './support/failed-step.ts'
import { checkRestore } from './support/restore-backup.ts'

const cluster = { seal: 'transit' } as const

export default {
  down: scenario('The unsealing server is down: the cluster serves, and a node cannot restart', {
    suites: ['weekly'],
    cluster,
    objectives: [noOutage(), noLostWrites()],
    requires: ['transit'],
    async body(drill) {
      const [node = ''] = await drill.cluster.standbys()
      await drill.inject(transitDown())
      await drill.inject(kill(node))
      await drill.cluster.server(node).start()
      await drill.until(`${node} gives up`, () => hasGivenUp(drill, node), minutes(1))
      await drill.heal()
    },
  }),

  sealed: scenario('All servers restart while the unsealing server is sealed', {
    suites: ['weekly'],
    cluster,
    objectives: [rto(), noLostWrites()],
    requires: ['transit', 'oneNodeOrMore'],
    procedures: { 'unseal-transit': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(transitSealed())
      await drill.inject(kill('all'))
      await drill.runProcedure('unseal-transit')
      await drill.served()
    },
  }),

  'token-revoked': scenario('The token of the seal is revoked, which breaks snapshots silently', {
    keywords: ['expired token', '13130'],
    suites: ['weekly'],
    cluster,
    // Expect a failover, because the procedure makes the leader step down once.
    objectives: [failover(), noLostWrites()],
    requires: ['transit'],
    procedures: { backup: {}, 'renew-seal-token': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(transitTokenRevoked())
      await drill.wait('clients use the cluster', seconds(1))
      drill.note(await describeSnapshot(drill))
      await drill.check({ id: 'backup-fails', title: 'the backup fails' }, true, async () => {
        return stops(drill.runProcedure('backup'))
      })
      await drill.check({ id: 'no-bad-backup', title: 'it has stored' }, [], async () =>
        (await listBackups(drill.cluster)).map(({ name }) => name),
      )
      await drill.runProcedure('renew-seal-token')
      await drill.runProcedure('backup')
      await checkRestore(drill)
    },
  }),
}

/** Checks that a server has exited or stays sealed, as it does if its seal fails at start-up. */
async function hasGivenUp({ cluster }: Drill, node: string): Promise<void> {
  const health = (await cluster.healths()).get(node)
  const hasExited = (await cluster.server(node).state())?.running === false
  if (health !== 'sealed' && !hasExited) throw new NotYet(`it is ${health ?? 'starting'}`)
}

/** Describes what a job gets from the snapshot API, as with curl. See hashicorp/vault #13130. */
async function describeSnapshot({ cluster }: Drill): Promise<string> {
  const { http } = cluster.vault(await cluster.waitForLeader())
  const { status, bytes, snapshot } = await fetchSnapshot(http, cluster.data.rootToken)
  const { problem = 'a valid snapshot' } = snapshot
  return `the snapshot API returns ${status} and ${bytes} bytes: ${problem}`
}
