/** The built-in procedures with much data. Users get the same with `data` and `backups.bandwidth`. */

import {
  type Drill,
  hostDestroyed,
  incident,
  kill,
  NotYet,
  noLostWrites,
  regionLost,
  rpo,
  rto,
  runbook,
  type Step,
  scenario,
  secretsDeleted,
  step,
  syntheticData,
} from 'vault-drill'
import { listKeys } from '../../harness/cluster/vault/api.ts'
import { type InternalDrill, withInternals } from '../../harness/drill/session/drill-api.ts'
import { minutes, seconds } from '../../harness/lib/time.ts'
import builtIn from '../../scenarios/large.scenario.ts'
import { slowLinks } from '../../trading-platform/large.scenario.ts'

/** At this rate, the snapshot takes over 70 s, as 9 GB do at 1 Gbit/s. It meets the same timeouts, and needs no CPU. */
const UPLOAD = { bytes: 15e6, bitsPerSecond: 1.6e6, ms: seconds(70) }

/** Takes a backup, limits the uploads of the operator's host, and runs `steps`. */
const slowUpload = (what: string, steps: readonly Step[], cluster = {}) =>
  scenario(`The upload of the snapshot takes 70 s: ${what}`, {
    cluster: { ...cluster, synthetic: syntheticData({ bytes: UPLOAD.bytes }) },
    objectives: [rto(), rpo()],
    steps: [
      step('a tenant has a secret', ({ vault }) =>
        vault.write('secret/data/tenants/drill/key', { data: { a: 'b' } }),
      ),
      runbook('backup'),
      slowLinks(() => ['operator'], UPLOAD.bitsPerSecond),
      ...steps,
    ],
  })

function slowly(procedure: string, values = {}) {
  const run = async (drill: Drill) => {
    const from = performance.now()
    await drill.runProcedure(procedure)
    if (performance.now() - from < UPLOAD.ms) {
      drill.inconclusive(`${procedure} took less than 70 s, so its upload was not slow`)
    }
    await drill.served()
  }
  return step(`${procedure} uploads slowly`, run, { uses: [runbook(procedure, { values })] })
}

/**
 * The TTL begins when the cluster is filled. On two cores, the rest of the start, two older backups
 * and the checked backup then take about 95 s, and the leases must outlive all of that.
 */
const LEASES = syntheticData({ leases: 20_000, leaseTtlMs: minutes(3) })

async function countLeases({ cluster }: InternalDrill): Promise<number> {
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

  entities: scenario('The operator starts a repair while the new leader loads 200,000 entities', {
    timeout: '10min',
    requires: ['vault', 'threeNodesOrMore'], // OpenBao's new leader reports `standby` while it loads, so it never looks down
    cluster: { synthetic: syntheticData({ entities: 200_000 }) },
    objectives: [rto(), noLostWrites()],
    steps: [
      step('the operator does not wait for the failover', startTooEarly, {
        uses: [kill('leader'), runbook('start-nodes')],
      }),
    ],
  }),

  'slow-restore': slowUpload('all nodes are lost', [
    incident(hostDestroyed('all'), { repair: slowly('restore-cluster') }),
  ]),

  'slow-restore-in-place': slowUpload('a deployment deletes all tenants', [
    incident(secretsDeleted('secret/tenants'), { repair: slowly('restore-in-place') }),
  ]),

  'slow-region-failover': slowUpload(
    'region failover and failback',
    [
      incident(regionLost(), { repair: slowly('region-failover', { ttl: '10' }) }),
      step('the first region is back', ({ cluster, signal }) =>
        cluster.waitUntilHealthy({ withinMs: minutes(3), signal }),
      ),
      slowly('region-failback', { ttl: '10' }),
    ],
    { secondRegion: true },
  ),

  'expired-leases': scenario('Snapshot restore: 20,000 leases have expired since the backup', {
    timeout: '10min',
    cluster: { synthetic: LEASES },
    objectives: [rto(), rpo()],
    steps: [
      step('the leases expire during the disaster', withInternals(restoreExpired), {
        uses: [runbook('backup'), hostDestroyed('all'), runbook('restore-cluster')],
      }),
    ],
  }),
}

async function startTooEarly(drill: Drill): Promise<void> {
  const { cluster } = drill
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
}

async function restoreExpired(drill: InternalDrill): Promise<void> {
  const expiry = performance.now() + (LEASES.leaseTtlMs ?? 0)
  await drill.runProcedure('backup')
  if ((await countLeases(drill)) < LEASES.leases) {
    drill.inconclusive('leases have expired before the backup; this host is too slow')
  }
  await drill.inject(hostDestroyed('all'))
  await drill.wait(`${Math.max(1, expiry - performance.now())}ms`, 'the leases expire')
  await drill.runProcedure('restore-cluster')
  const areRevoked = async () => {
    const left = await countLeases(drill)
    // The operator's own tokens stay.
    if (left > 10) throw new NotYet(`${left} leases are left`)
    return true
  }
  await drill.until('the expired leases are revoked', areRevoked, '8min')
}
