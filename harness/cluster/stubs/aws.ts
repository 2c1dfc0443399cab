import { readVerb } from './options.ts'

/** What LocalStack serves, and what the real CLI does alone. `runbook/bin/aws` has the same list. */
const REAL_SERVICES = ['configure', 'kms', 'route53', 's3', 's3api', 'secretsmanager', 'sts']

const WITH_VALUE =
  /^--(region|profile|output|query|endpoint-url|color|ca-bundle|cli-.*-(timeout|format))$/

/**
 * The service that a call of `aws` names, and its other arguments. `undefined`: it names none, as
 * `aws --version`.
 * @param imitated services that the target's stub imitates
 * @throws {Unsupported} for a service that is neither real nor imitated
 */
export function readAwsService(args: readonly string[], imitated: readonly string[] = []) {
  const at = args.findIndex((arg, i) => !arg.startsWith('-') && !WITH_VALUE.test(args[i - 1] ?? ''))
  if (at === -1) return undefined
  const service = readVerb('aws', args[at], [...REAL_SERVICES, ...imitated])
  return { service, rest: args.toSpliced(at, 1) }
}
