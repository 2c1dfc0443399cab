import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { replicaOf } from '../../cluster/aws/aws.ts'
import { environmentOf, networkEnvironmentOf } from '../../cluster/cluster.ts'
import { balancerNameOf, SECOND_REGION, zoneOf } from '../../cluster/regions.ts'
import { addressOf, nodeAddressOf, nodeIdOf } from '../../project/network.ts'
import { DEFAULT_NAMES, type SiteNames } from '../../verdict/record/plan.ts'
import { layoutOf } from './layout.ts'

const ACME = {
  ...DEFAULT_NAMES,
  hosts: ['kv-a.acme.internal', 'kv-b.acme.internal', 'kv-c'],
  nodeIds: ['1', '2', '3'],
  port: 8300,
  clusterPort: 9300,
  tls: false,
  hostname: 'secrets.eu.acme.io',
  publicPort: 443,
  balancerHost: 'edge',
  kmsAlias: 'alias/acme',
  bucket: 'a'.repeat(63),
}

const APEX = { ...ACME, hostname: 'acme.io', publicPort: 8443 }
const environment = (names: SiteNames) => ({
  ...environmentOf(names),
  ...networkEnvironmentOf(names),
})

test.each<[string, SiteNames, Record<string, string>]>([
  ['by default', DEFAULT_NAMES, {}],
  ["on the operator's host", ACME, environment(ACME)],
  ['with a public name of two labels', APEX, environment(APEX)],
])('runbook/lib.sh has the names of the cluster %s', (_, names, env) => {
  const lib = readFileSync(join(import.meta.dirname, '../../../runbook/lib.sh'), 'utf8')
  // Run only the settings at the top of the script. The rest would create folders.
  const [settings] = lib.split('set -o pipefail')
  const script = `${settings}
    . ${join(import.meta.dirname, '../../../runbook/lib/systemd.sh')}
    echo $lb $(url_of $balancer) $(url_of a) $cluster_port
    use_region us-west-2; echo $balancer $(url_of $balancer) $bucket
    use_region us-east-1; echo $public_name $zone $seal_key $bucket $nodes
    for node in $nodes west-1; do raft_id $node; done`
  const west = balancerNameOf(SECOND_REGION, names)
  const options = { env: { PATH: process.env.PATH, ...env }, encoding: 'utf8' } as const
  expect(execFileSync('bash', ['-c', script], options).trim().split(/\s/)).toEqual([
    ...[names.balancerHost, addressOf(names), nodeAddressOf('a', names), `${names.clusterPort}`],
    ...[west, addressOf({ ...names, hostname: west }), replicaOf(names.bucket)],
    ...[names.hostname, zoneOf(names), names.kmsAlias, names.bucket, ...names.hosts],
    ...[...names.hosts, 'west-1'].map((host) => nodeIdOf(host, names)),
  ])
})

test.each([false, true])(
  'no host resolves a name of the site outside the stack; second region: %s',
  (hasSecondRegion) => {
    const names = [ACME.hostname, ...ACME.hosts, 'kv-a', 'kv-b']
    const address = (n: number) => `10.228.0.${n % 256}`
    const all = layoutOf({ address, aws: 'aws', gateway: undefined, names: ACME, hasSecondRegion })
    const leaking = all.filter(
      ({ dns, hosts }) =>
        !dns && !names.every((name) => hosts.some((line) => line.startsWith(`${name}:`))),
    )
    expect(leaking).toEqual([])
  },
)
