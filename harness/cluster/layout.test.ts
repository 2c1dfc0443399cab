import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { replicaOf } from '../aws/aws.ts'
import { DEFAULT_NAMES, type SiteNames } from '../record/plan.ts'
import { environmentOf } from './cluster.ts'
import { balancerNameOf, layoutOf, SECOND_REGION, zoneOf } from './layout.ts'

const ACME = {
  ...DEFAULT_NAMES,
  hostname: 'secrets.eu.acme.io',
  kmsAlias: 'alias/acme',
  bucket: 'a'.repeat(63),
}

test.each<[string, SiteNames, Record<string, string>]>([
  ['by default', DEFAULT_NAMES, {}],
  ["on the operator's host", ACME, environmentOf(ACME)],
])('runbook/lib.sh has the names of the cluster %s', (_, names, env) => {
  const lib = readFileSync(join(import.meta.dirname, '../../runbook/lib.sh'), 'utf8')
  // The rest creates folders.
  const [settings] = lib.split('set -o pipefail')
  const script = `${settings}
    use_region us-east-1; echo $public_name $zone $seal_key $bucket
    use_region us-west-2; echo $balancer $bucket`
  const options = { env: { PATH: process.env.PATH, ...env }, encoding: 'utf8' } as const
  expect(execFileSync('bash', ['-c', script], options).trim().split(/\s/)).toEqual([
    ...[names.hostname, zoneOf(names), names.kmsAlias, names.bucket],
    ...[balancerNameOf(SECOND_REGION, names), replicaOf(names.bucket)],
  ])
})

test.each([false, true])(
  'no host resolves the public name outside the stack; second region: %s',
  (hasSecondRegion) => {
    const { hostname } = ACME
    const address = (n: number) => `10.228.0.${n % 256}`
    const all = layoutOf({ address, aws: 'aws', gateway: undefined, hostname, hasSecondRegion })
    const leaking = all.filter(
      ({ dns, hosts }) => !dns && !hosts.some((line) => line.startsWith(`${hostname}:`)),
    )
    expect(leaking).toEqual([])
  },
)
