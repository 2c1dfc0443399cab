import type { Cluster } from '../../cluster/cluster.ts'
import { nameRegion } from '../../cluster/regions.ts'
import { readAwsService } from '../../cluster/stubs/aws.ts'
import { done, type Stub } from '../../cluster/stubs/stub.ts'

/** Refuses unsupported AWS services. `bin/aws` sends all other calls to the real CLI. */
export const aws: Stub<unknown> = {
  names: ['aws'],
  parse: (args) => readAwsService(args),
  async run() {
    throw new TypeError('bin/aws has passed on a call for the real CLI')
  },
}

/** Publishes the new records to the DNS server after `aws route53 change-…`. */
export const route53: Stub<undefined, Cluster> = {
  names: ['route53'],
  parse: () => undefined,
  async run(_, { cluster, events }) {
    const regions = cluster.need('regions')
    await regions.publishZone()
    const serving = await regions.serving()
    events.add({
      type: 'dns',
      region: nameRegion(serving.need('regions').own, cluster.names),
      nodes: serving.nodes,
    })
    return done()
  },
}
