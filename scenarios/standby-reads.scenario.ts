// OpenBao standbys serve reads from their own replica and cache. They may lag, but must catch up.
import {
  type Drill,
  minutes,
  NotYet,
  noLostWrites,
  noOutage,
  partition,
  rpo,
  rto,
  scenario,
  seconds,
  secretsDeleted,
} from 'vault-drill'

/** One secret in the root namespace, and one in the seeded namespace `team/`. */
const PATHS = ['secret/data/standby-reads', 'team/secret/data/standby-reads']

const common = {
  requires: ['openbao', 'standbyReads'],
  keywords: ['stale read', 'eventual consistency', 'namespace'],
  suites: ['weekly'],
} as const

export default {
  partition: scenario('A standby loses its peers, serves stale reads, and catches up', {
    ...common,
    objectives: [noOutage(), noLostWrites()],
    requires: [...common.requires],
    async body(drill) {
      const [standby = ''] = await drill.cluster.standbys()
      await write(drill, 'old')
      await checkStandbys(drill, 'before the partition', 'old')
      await drill.inject(partition(standby))
      await write(drill, 'new')
      await drill.wait('the standby falls behind', seconds(5))
      const served = await read(drill, standby).catch((error: Error) => error.message)
      if (served !== 'old') drill.inconclusive(`${standby} served no read itself: ${served}`)
      await drill.heal()
      await checkStandbys(drill, 'after the partition', 'new')
    },
  }),

  restore: scenario('After a restore, the standbys serve the restored values', {
    ...common,
    objectives: [rto(), rpo()],
    deadlineMs: minutes(8),
    procedures: { backup: {}, 'restore-in-place': {} },
    requires: [...common.requires, 'threeNodesOrMore'],
    async before(drill) {
      const vault = drill.cluster.vault('balancer')
      await vault.call('POST', 'secret/data/tenants/drill/key', { body: { data: { a: 'b' } } })
      await write(drill, 'good')
      await drill.runProcedure('backup')
      await write(drill, 'bad')
      await checkStandbys(drill, 'before the restore', 'bad')
    },
    fault: secretsDeleted('secret/tenants'),
    async repair(drill) {
      await drill.runProcedure('restore-in-place')
      await checkStandbys(drill, 'after the restore', 'good')
    },
  }),
}

async function write({ cluster }: Drill, value: string): Promise<void> {
  const leader = cluster.vault(await cluster.waitForLeader())
  for (const path of PATHS) await leader.call('POST', path, { body: { data: { value } } })
}

/** Reads both secrets at a node. Returns their value, or both values joined if they differ. */
async function read({ cluster }: Drill, node: string): Promise<string> {
  type Response = { readonly data: { readonly data: { readonly value: string } } }
  const responses = await Promise.all(
    PATHS.map((path) => cluster.vault(node).call<Response>('GET', path)),
  )
  return [...new Set(responses.map(({ data }) => data.data.value))].join(' and ')
}

/** OpenBao documents no limit on the lag. After a partition, Raft's retries alone can take 10 s. */
const checkStandbys = (drill: Drill, when: string, wanted: string) =>
  drill.check(`each standby serves the leader's values ${when}`, 'yes', async () => {
    const hasCaughtUp = async () => {
      for (const node of await drill.cluster.standbys()) {
        const found = await read(drill, node)
        if (found !== wanted) throw new NotYet(`${node} serves ${found}, and not ${wanted}`)
      }
      return 'yes'
    }
    return drill.until('the standbys catch up', hasCaughtUp, seconds(30))
  })
