import { copyBackups } from '../aws/aws.ts'
import type { DockerCluster } from '../cluster/docker-cluster.ts'
import { NotYet } from '../lib/until.ts'
import { askAws } from './aws.ts'
import { aim, type Fault, type FaultKind, toxicOf } from './fault.ts'
import { cutting } from './network.ts'

const MACHINES = cutting({
  name: '',
  does: '',
  targets: ['all'],
  cuts: (_, { on }) =>
    [...on, 'balancer'].flatMap((pod) => [
      { pod, chain: 'INPUT', condition: '-i eth0' } as const,
      { pod, chain: 'OUTPUT', condition: '-o eth0' } as const,
    ]),
  proof: (_, { on }) => [...on, 'balancer'].map((pod) => ['operator', pod]),
})

const LOST: FaultKind<DockerCluster> = {
  ...MACHINES,
  name: 'region-lost',
  does: 'nobody reaches the first region: nodes, balancer, KMS and S3. It comes back with its data',
  settings: {
    lagMs: {
      default: 1000,
      says: 'milliseconds until a stored backup is copied to the second region',
    },
  },
  async prepare(cluster, fault) {
    const until = Date.now() - Number(fault.settings.lagMs)
    await MACHINES.prepare?.(cluster, fault)
    return { until }
  },
  async inject(cluster, fault) {
    // Nobody reads the copies while the first region lives, so they are made now.
    const { awsUrl, options } = cluster.data
    const until = new Date(Number(fault.found.until))
    if (options.secondRegion) await copyBackups(awsUrl, cluster.names.bucket, until)
    const silent = { type: 'timeout', stream: 'upstream', attributes: { timeout: 0 } } as const
    await Promise.all([
      MACHINES.inject(cluster, fault),
      cluster.links('operator').addToxic('aws', { name: toxicOf(fault), ...silent }),
    ])
  },
  witness: (cluster, fault) => [
    ...MACHINES.witness(cluster, fault),
    async () => {
      const answer = await askAws(cluster, 'operator')
      if (answer.startsWith('HTTP')) throw new NotYet('its KMS and S3 answer')
      return 'operator cannot reach its KMS and S3'
    },
  ],
  async heal(cluster, fault) {
    await Promise.all([
      MACHINES.heal?.(cluster, fault),
      cluster.links('operator').removeToxic('aws', toxicOf(fault)),
    ])
  },
}

export const REGION_FAULTS = [LOST]

export const regionLost = (settings: { readonly lagMs?: number } = {}): Fault =>
  aim(LOST, 'all', settings)
