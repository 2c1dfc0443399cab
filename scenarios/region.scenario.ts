import {
  type Drill,
  dnsFailover,
  minutes,
  NotYet,
  regionLost,
  rpo,
  rto,
  runbook,
  scenario,
} from 'vault-drill'

const objectives = [rto(), dnsFailover(), rpo()]
export const common = {
  objectives,
  requires: ['balancer'] as const,
  cluster: { secondRegion: true },
  procedures: { backup: {}, 'region-failover': {} },
  deadlineMs: minutes(12),
}

/** Whether a region acknowledges a write through its own load balancer. */
async function acceptsWrites(cluster: Drill['cluster']): Promise<boolean> {
  const options = { body: { data: {} }, withinMs: 2000 }
  const write = cluster.vault('balancer').call('POST', 'secret/data/drill/region', options)
  return write.then(() => true).catch(() => false)
}

export default {
  failover: scenario('Region failover: a region is lost, and the second one takes over', {
    keywords: ['failover', 'DNS'],
    ...common,
    suites: ['nightly'],
    before: runbook('backup'),
    fault: regionLost(),
    async repair(drill) {
      await drill.runProcedure('region-failover')
      await drill.served() // while the first region is still down
    },
  }),

  failback: scenario('Region failover and failback', {
    ...common,
    suites: ['weekly'],
    procedures: { ...common.procedures, 'region-failback': {} },
    async body(drill) {
      const first = drill.cluster
      const second = first.need('regions').second()
      await drill.runProcedure('backup')
      await drill.inject(regionLost())
      // The short TTL speeds up the failback. The failover itself still has the old TTL of 60 s.
      await drill.runProcedure('region-failover', { values: { ttl: '10' } })
      await drill.served()
      await drill.until('ten writes in a row succeed in the second region', async () => {
        for (let call = 1; call <= 10; call++) {
          if (!(await acceptsWrites(second))) throw new NotYet(`number ${call} failed`)
        }
      })
      await drill.runProcedure('backup') // the job continues in the region that serves now
      await drill.heal()
      const isClosed = async () => {
        await first.waitUntilHealthy({ withinMs: 0 })
        if (await acceptsWrites(first)) throw new NotYet('it accepts writes')
      }
      await drill.until('the first region is back and closed', isClosed, minutes(3))
      const both: string[] = []
      const onStep = async ({ title }: { readonly title: string }) => {
        const taking = await Promise.all([acceptsWrites(first), acceptsWrites(second)])
        if (!taking.includes(false)) both.push(title)
      }
      await drill.runProcedure('region-failback', { onStep })
      await drill.check(
        { id: 'one-region-writes', title: 'steps at which both regions accepted writes' },
        [],
        async () => both,
      )
    },
  }),
}
