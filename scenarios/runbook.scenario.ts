import {
  type Drill,
  minutes,
  noLostWrites,
  plannedFailover,
  rpo,
  rto,
  scenario,
  secretsDeleted,
} from 'vault-drill'
import { secretsBelow } from '../harness/faults/data.ts'

/** Procedures for a healthy cluster. The others repair something, and have their own scenarios. */
const ROUTINE = [
  'backup',
  'verify-backup',
  'audit-key-custody',
  'generate-root-token',
  'rotate-barrier-key',
  'rotate-recovery-keys',
  'rotate-kms-key',
  'rolling-restart',
]

const suites = ['weekly'] as const

/** A file on the data disk of a node. It is gone only when the disk is. */
const DISK_MARK = 'old-disk'

type Sample = (cluster: Drill['cluster']) => Promise<readonly string[]>

/**
 * Changes that each procedure has to make, also the user's: none of these sentences may be true
 * afterwards. Other procedures are read-only, or leave nothing in the cluster.
 */
const CHANGES: Readonly<Record<string, Sample>> = {
  // With any program: the leader logs each request in its audit log.
  async backup(cluster) {
    const count = `grep -hs '/raft/snapshot"' ${cluster.paths.audit} | grep '"type":"response"' | grep -vc '"error"' || true`
    const counts = cluster.nodes.map(async (node) => (await cluster.tools(node)).script(count))
    const sum = (await Promise.all(counts)).reduce((all, each) => all + Number(each), 0)
    return [`the cluster has served ${sum} snapshots`]
  },
  async 'rotate-barrier-key'(cluster) {
    type Status = { readonly data: { readonly term: number } }
    const { data } = await cluster.vault('balancer').call<Status>('GET', 'sys/key-status')
    return [`new data is encrypted with key ${data.term}`]
  },
  'rolling-restart': (cluster) =>
    Promise.all(
      cluster.nodes.map(async (node) => {
        return `${node} was started at ${(await cluster.server(node).state())?.startedAt}`
      }),
    ),
}

const routine = ROUTINE.map((procedure) => [
  procedure,
  scenario(`The procedure ${procedure} runs while clients write`, {
    suites,
    objectives: [plannedFailover(), noLostWrites()],
    deadlineMs: minutes(8),
    procedures: { [procedure]: {} },
    async body(drill) {
      if (procedure === 'verify-backup' || procedure === 'audit-key-custody')
        await drill.runProcedure('backup')
      const { cluster } = drill
      const sample = CHANGES[procedure] ?? (async () => [])
      const before = await sample(cluster)
      await drill.runProcedure(procedure)
      if (before.length > 0) {
        const findUnchanged = async () => {
          const now = await sample(cluster)
          return before.filter((each) => now.includes(each))
        }
        await drill.check(
          { id: 'changed', title: `what is still as it was before ${procedure}` },
          [],
          findUnchanged,
        )
      }
      await drill.check('all nodes vote', cluster.nodes.length, async () => {
        return (await cluster.voters()).length
      })
    },
  }),
])

export default {
  ...Object.fromEntries(routine),
  'restore-in-place': scenario(
    'Snapshot restore into a running cluster: a deployment deletes all tenants',
    {
      keywords: ['snapshot-restore'],
      suites,
      objectives: [rto(), rpo()],
      deadlineMs: minutes(8),
      procedures: { backup: {}, 'restore-in-place': {} },
      async body(drill) {
        const vault = drill.cluster.vault('balancer')
        await vault.call('POST', 'secret/data/tenants/drill/key', { body: { data: { a: 'b' } } })
        const before = await secretsBelow(drill.cluster, 'tenants')
        await drill.runProcedure('backup')
        await drill.inject(secretsDeleted('tenants'))
        await drill.runProcedure('restore-in-place')
        await drill.check('the secrets are back', before, () =>
          secretsBelow(drill.cluster, 'tenants'),
        )
      },
    },
  ),
  'monthly-drill': scenario('The monthly drill destroys the staging cluster and restores it', {
    suites,
    // The procedure itself destroys the cluster, and compares the time with 30 min.
    objectives: [rpo()],
    deadlineMs: minutes(10),
    procedures: { 'monthly-drill': {} },
    async body(drill) {
      const { cluster } = drill
      const onEachNode = (script: string) =>
        Promise.all(cluster.nodes.map(async (node) => (await cluster.tools(node)).script(script)))
      await onEachNode(`touch ${cluster.paths.data}/${DISK_MARK}`)
      await drill.runProcedure('monthly-drill')
      const findOldDisks = async () => {
        const marks = await onEachNode(`[ ! -e ${cluster.paths.data}/${DISK_MARK} ] || echo marked`)
        return cluster.nodes.filter((_, i) => marks[i]?.includes('marked'))
      }
      await drill.check(
        { id: 'new-disks', title: 'nodes that still have their old disk' },
        [],
        findOldDisks,
      )
    },
  }),
}
