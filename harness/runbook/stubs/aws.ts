import type { Cluster } from '../../cluster/cluster.ts'
import { readAwsService } from '../../cluster/stubs/aws.ts'
import { done, type Stub } from '../../cluster/stubs/stub.ts'

/** The real CLI. `bin/aws` passes on only the calls of other services, which are refused. */
export const aws: Stub<unknown> = {
  names: ['aws'],
  parse: (args) => readAwsService(args),
  async run() {
    throw new TypeError('bin/aws has passed on a call for the real CLI')
  },
}

/** After `aws route53 change-…`: makes the DNS server serve the new records. */
export const route53: Stub<undefined, Cluster> = {
  names: ['route53'],
  parse: () => undefined,
  async run(_, { cluster, events }) {
    const regions = cluster.need('regions')
    await regions.publishZone()
    const serving = await regions.serving()
    events.add({ type: 'dns', region: serving.need('regions').own.name, nodes: serving.nodes })
    return done()
  },
}
