import {
  type Cluster,
  type Drill,
  dnsFailover,
  incident,
  NotYet,
  regionLost,
  rpo,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'

const objectives = [rto(), dnsFailover(), rpo()]
export const common = {
  objectives,
  cluster: { secondRegion: true },
  timeout: '12min',
}

/** Whether a region acknowledges a write through its own load balancer. */
async function acceptsWrites(cluster: Cluster): Promise<boolean> {
  const options = { body: { data: {} }, withinMs: 2000 }
  const write = cluster.vault('balancer').call('POST', 'secret/data/vault-drill/region', options)
  return write.then(() => true).catch(() => false)
}

/** The incident's end brings the first region back, so clients have to be served before that. */
const served = step('the second region serves the clients', (drill) => drill.served())

export default {
  failover: scenario('Region failover: a region is lost, and the second one takes over', {
    keywords: ['failover', 'DNS'],
    ...common,
    suites: ['nightly'],
    steps: [
      runbook('backup'),
      incident(regionLost(), { repair: [runbook('region-failover'), served] }),
    ],
  }),

  failback: scenario('Region failover and failback', {
    ...common,
    suites: ['weekly'],
    steps: [
      runbook('backup'),
      incident(regionLost(), {
        repair: [
          // The short TTL speeds up the failback. The failover itself still has the old TTL of 60 s.
          runbook('region-failover', { values: { ttl: '10' } }),
          served,
          step('the second region accepts writes', waitForSecondRegion),
          runbook('backup'), // the job continues in the region that serves now
        ],
      }),
      step('the first region is back and closed', waitForFirstRegion),
      step('failback', failBack, { uses: [runbook('region-failback')] }),
    ],
  }),
}

async function waitForSecondRegion({ cluster, until }: Drill): Promise<void> {
  const second = cluster.need('regions').second()
  await until('ten writes in a row succeed in the second region', async () => {
    for (let call = 1; call <= 10; call++) {
      if (!(await acceptsWrites(second))) throw new NotYet(`number ${call} failed`)
    }
    return true
  })
}

async function waitForFirstRegion({ cluster, until }: Drill): Promise<void> {
  const isClosed = async () => {
    await cluster.waitUntilHealthy({ withinMs: 0 })
    if (await acceptsWrites(cluster)) throw new NotYet('it accepts writes')
    return true
  }
  await until('the first region is back and closed', isClosed, '3min')
}

async function failBack({ cluster, runProcedure, check }: Drill): Promise<void> {
  const regions = [cluster, cluster.need('regions').second()]
  const both: string[] = []
  await runProcedure('region-failback', {
    async onStep({ title }) {
      const taking = await Promise.all(regions.map(acceptsWrites))
      if (!taking.includes(false)) both.push(title)
    },
  })
  const title = 'steps at which both regions accepted writes'
  await check({ id: 'one-region-writes', title }, [], () => both)
}
