/** The built-in procedures with much data. Users get the same with `data` and `backups.bandwidth`. */

import {
  type Drill,
  hostDestroyed,
  kill,
  minutes,
  NotYet,
  noLostWrites,
  regionLost,
  rpo,
  rto,
  type Scenario,
  scenario,
  seconds,
  secretsDeleted,
  syntheticData,
} from 'vault-drill'
import { limitUploads } from '../../harness/cluster/bandwidth.ts'
import { listKeys } from '../../harness/cluster/vault/api.ts'
import builtIn from '../../scenarios/large.scenario.ts'

/** At this rate, the snapshot takes over 70 s, as 9 GB do at 1 Gbit/s. It meets the same timeouts, and needs no CPU. */
const UPLOAD = { bytes: 15e6, bitsPerSecond: 1.6e6, ms: seconds(70) }

/** Takes a backup, limits the uploads of the operator's host, and runs `act`. */
const slowUpload = (
  what: string,
  { cluster, ...parts }: Pick<Scenario, 'cluster' | 'requires' | 'procedures'>,
  act: (drill: Drill, restore: (procedure: string) => Promise<void>) => Promise<void>,
) =>
  scenario(`The upload of the snapshot takes 70 s: ${what}`, {
    ...parts,
    procedures: { backup: {}, ...parts.procedures },
    cluster: { ...cluster, synthetic: syntheticData({ bytes: UPLOAD.bytes }) },
    objectives: [rto(), rpo()],
    deadlineMs: minutes(15),
    async before(drill) {
      const vault = drill.cluster.vault('balancer')
      await vault.call('POST', 'secret/data/tenants/drill/key', { body: { data: { a: 'b' } } })
      await drill.runProcedure('backup')
      drill.cluster.isReusable = false
      const host = await drill.cluster.firewall.shell('operator')
      await limitUploads(host, UPLOAD.bitsPerSecond)
    },
    body: (drill) =>
      act(drill, async (procedure) => {
        const from = performance.now()
        await drill.runProcedure(procedure, { values: parts.procedures?.[procedure] ?? {} })
        if (performance.now() - from < UPLOAD.ms) {
          drill.inconclusive(`${procedure} took less than 70 s, so its upload was not slow`)
        }
      }),
  })

const LEASES = syntheticData({ leases: 20_000, leaseTtlMs: seconds(75) })

async function countLeases({ cluster }: Drill): Promise<number> {
  const path = 'sys/leases/lookup/auth/token/create-orphan/'
  return (await listKeys(cluster.vault('balancer'), path)).length
}

export default {
  'many-secrets': {
    ...builtIn.restore,
    title: 'Snapshot restore: all nodes are lost, with 1 million secrets',
    suites: [],
    cluster: { synthetic: syntheticData({ secrets: 1_000_000 }) },
  },

  entities: scenario('Failover: the leader is killed, and the new one loads 200,000 entities', {
    deadlineMs: minutes(10),
    requires: ['vault'], // OpenBao's new leader reports `standby` while it loads, so it never looks down
    cluster: { synthetic: syntheticData({ entities: 200_000 }) },
    procedures: { 'start-nodes': {} },
    objectives: [rto(), noLostWrites()],
    async body(drill) {
      const { cluster } = drill
      await drill.operator()
      const healthy = await cluster.standbys()
      const startsOf = () =>
        Promise.all(healthy.map(async (node) => (await cluster.server(node).state())?.startedAt))
      const before = await startsOf()
      await drill.inject(kill('leader'))
      // The operator does not wait for the failover, and meets a node that does not respond.
      const isLoading = await drill
        .until('the new leader is loading', async () => {
          const healths = await cluster.healths()
          if (healthy.every((node) => healths.get(node))) throw new NotYet('all standbys respond')
          return true
        })
        .catch(() => false)
      await drill.runProcedure('start-nodes')
      if (!isLoading) drill.inconclusive('the new leader has responded while it was loading')
      await drill.check(
        { id: 'no-restart', title: 'healthy nodes that were restarted' },
        [],
        async () => {
          const after = await startsOf()
          return healthy.filter((_, i) => after[i] !== before[i])
        },
      )
    },
  }),

  'slow-restore': slowUpload(
    'all nodes are lost',
    { requires: ['oneNodeOrMore'], procedures: { 'restore-cluster': {} } },
    async (drill, restore) => {
      await drill.inject(hostDestroyed('all'))
      await restore('restore-cluster')
    },
  ),

  'slow-restore-in-place': slowUpload(
    'a deployment deletes all tenants',
    { procedures: { 'restore-in-place': {} }, requires: ['oneNodeOrMore'] },
    async (drill, restore) => {
      await drill.inject(secretsDeleted('secret/tenants'))
      await restore('restore-in-place')
    },
  ),

  'slow-region-failover': slowUpload(
    'region failover and failback',
    {
      cluster: { secondRegion: true },
      requires: ['balancer'],
      procedures: { 'region-failover': { ttl: '10' }, 'region-failback': { ttl: '10' } },
    },
    async (drill, restore) => {
      await drill.inject(regionLost())
      await restore('region-failover')
      await drill.served()
      await drill.heal()
      await drill.cluster.waitUntilHealthy({ withinMs: minutes(3), signal: drill.signal })
      await restore('region-failback')
    },
  ),

  'expired-leases': scenario('Snapshot restore: 20,000 leases have expired since the backup', {
    deadlineMs: minutes(10),
    cluster: { synthetic: LEASES },
    requires: ['oneNodeOrMore'],
    procedures: { backup: {}, 'restore-cluster': {} },
    objectives: [rto(), rpo()],
    async body(drill) {
      const expiry = performance.now() + (LEASES.leaseTtlMs ?? 0)
      await drill.runProcedure('backup')
      if ((await countLeases(drill)) < LEASES.leases) {
        drill.inconclusive('leases have expired before the backup; this host is too slow')
      }
      await drill.inject(hostDestroyed('all'))
      await drill.wait('the leases expire', Math.max(0, expiry - performance.now()))
      await drill.runProcedure('restore-cluster')
      const areRevoked = async () => {
        const left = await countLeases(drill)
        // The operator's own tokens stay.
        if (left > 10) throw new NotYet(`${left} leases are left`)
      }
      await drill.until('the expired leases are revoked', areRevoked, minutes(8))
    },
  }),
}
