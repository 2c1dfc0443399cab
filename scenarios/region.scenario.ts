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
  seconds,
} from 'vault-drill'
import { KEY_SHARES_SECRET, replicaOf } from '../harness/aws/aws.ts'

const objectives = [rto(), dnsFailover(), rpo()]
const common = {
  objectives,
  needs: ['firewall', 'awsLink', 'balancer', 'machine'] as const,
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
      await drill.served() // as long as the region is lost
    },
  }),

  'replication-lag': scenario('Region failover: the newest snapshot was not replicated in time', {
    ...common,
    suites: ['weekly'],
    async body(drill) {
      await drill.runProcedure('backup')
      await drill.wait('clients write what only the second backup has', seconds(5))
      await drill.startNewCopies()
      const copied = Date.now()
      await drill.runProcedure('backup')
      await drill.inject(regionLost({ lagMs: Date.now() - copied }))
      await drill.runProcedure('region-failover')
      await drill.served()
    },
  }),

  failback: scenario('Region failover and failback', {
    ...common,
    suites: ['nightly'],
    procedures: { ...common.procedures, 'region-failback': {} },
    async body(drill) {
      const first = drill.cluster
      const second = first.need('regions').second()
      await drill.runProcedure('backup')
      await drill.inject(regionLost())
      // The short TTL is for the way back. Until then clients cache the record for 60 s.
      await drill.runProcedure('region-failover', { values: { ttl: '10' } })
      await drill.served()
      await drill.until('ten writes in a row succeed in us-west-2', async () => {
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
      await drill.until('us-east-1 is back and closed', isClosed, minutes(3))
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

  'not-ready': scenario('The procedure destroys nothing when the second region cannot take over', {
    ...common,
    suites: ['nightly'],
    objectives: [],
    async body(drill) {
      const { cluster } = drill
      const regions = cluster.need('regions')
      const refuses = (reason: string, sentence: string) =>
        drill.check(reason, sentence, async () => {
          const refusal = await drill
            .runProcedure('region-failover')
            .then(() => 'it went on', String)
          return refusal.includes(sentence) ? sentence : refusal
        })
      const host = await drill.operator().then(() => cluster.operator())
      const replica = replicaOf(cluster.names.bucket)
      const inWest = (command: string) =>
        host.script(
          `export AWS_ENDPOINT_URL=http://aws-west:4566 AWS_DEFAULT_REGION=us-west-2
           bucket=s3://${replica}; ${command}`,
          60_000,
        )
      await drill.runProcedure('backup')
      await refuses('the first region is still up', 'STOP: us-east-1 is alive')
      await regions.freezeDns()
      await refuses('the DNS server is unreachable', 'STOP: DNS has no address')
      await regions.thawDns()
      await drill.inject(regionLost())
      if (cluster.data.options.seal === 'shamir') {
        await inWest(`aws secretsmanager delete-secret --secret-id ${KEY_SHARES_SECRET}`)
        await refuses('the key shares are only in the first region', 'us-west-2 has none')
        await inWest(`aws secretsmanager restore-secret --secret-id ${KEY_SHARES_SECRET}`)
      } else {
        await inWest(`aws kms disable-key --key-id ${regions.sealKeyId}`)
        await refuses('the KMS key is only in the first region', 'without the KMS key')
        await inWest(`aws kms enable-key --key-id ${regions.sealKeyId}`)
      }
      await inWest('echo bad | aws s3 cp - $bucket/$(aws s3 ls $bucket | cut -c 32-)')
      await refuses('the newest backup is damaged', 'is not the file that was saved')
      await inWest('aws s3 rm --recursive $bucket')
      await refuses('no backup was replicated', `${replica} has no backup`)
      const findHosts = async () => {
        const { nodes } = regions.second()
        const there = await Promise.all(nodes.map(cluster.need('machine').exists))
        return nodes.filter((_, i) => there[i])
      }
      await drill.check(
        { id: 'no-new-hosts', title: 'hosts that were provisioned in us-west-2' },
        [],
        findHosts,
      )
    },
  }),
}
