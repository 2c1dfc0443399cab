import { type Ec2Call, parseEc2, runEc2 } from './ec2.ts'
import { readVerb } from './options.ts'
import { done, type Stub } from './stub.ts'

/** What LocalStack serves, and what the real CLI does alone. `bin/aws` has the same list. */
const REAL_SERVICES = ['configure', 'kms', 'route53', 's3', 's3api', 'secretsmanager', 'sts']

const WITH_VALUE =
  /^--(region|profile|output|query|endpoint-url|color|ca-bundle|cli-.*-(timeout|format))$/

/** `bin/aws` runs the real CLI for `REAL_SERVICES`, and passes all other calls to this stub. */
export const aws: Stub<Ec2Call | undefined> = {
  names: ['aws'],
  parse(args, place) {
    const at = args.findIndex(
      (arg, i) => !arg.startsWith('-') && !WITH_VALUE.test(args[i - 1] ?? ''),
    )
    if (at === -1) return undefined // such as `aws --version`
    const service = readVerb('aws', args[at], [...REAL_SERVICES, 'ec2'])
    return service === 'ec2' ? parseEc2(args.toSpliced(at, 1), place) : undefined
  },
  async run(call, context) {
    if (call === undefined) throw new TypeError('bin/aws has passed on a call for the real CLI')
    return runEc2(call, context)
  },
}

/** After `aws route53 change-…`: makes the DNS server serve the new records. */
export const route53: Stub<undefined> = {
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
