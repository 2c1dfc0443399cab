import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nameReplicaBucket } from '../../cluster/aws/aws.ts'
import { buildNetworkEnvironment, buildSiteEnvironment } from '../../cluster/cluster.ts'
import { getBalancerName, getDnsZone, SECOND_REGION } from '../../cluster/regions.ts'
import { formatNodeAddress, formatPublicAddress, getNodeId } from '../../project/network.ts'
import { DEFAULT_NAMES, type SiteNames } from '../../verdict/record/plan.ts'
import { layOutHosts } from './layout.ts'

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
  ...buildSiteEnvironment(names),
  ...buildNetworkEnvironment(names),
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
  const west = getBalancerName(SECOND_REGION, names)
  const options = { env: { PATH: process.env.PATH, ...env }, encoding: 'utf8' } as const
  expect(execFileSync('bash', ['-c', script], options).trim().split(/\s/)).toEqual([
    ...[
      names.balancerHost,
      formatPublicAddress(names),
      formatNodeAddress('a', names),
      `${names.clusterPort}`,
    ],
    ...[west, formatPublicAddress({ ...names, hostname: west }), nameReplicaBucket(names.bucket)],
    ...[names.hostname, getDnsZone(names), names.kmsAlias, names.bucket, ...names.hosts],
    ...[...names.hosts, 'west-1'].map((host) => getNodeId(host, names)),
  ])
})

test.each([false, true])(
  'no host resolves a name of the site outside the stack; second region: %s',
  (hasSecondRegion) => {
    const names = [ACME.hostname, ...ACME.hosts, 'kv-a', 'kv-b']
    const address = (n: number) => `10.228.0.${n % 256}`
    const all = layOutHosts({
      address,
      aws: 'aws',
      gateway: undefined,
      names: ACME,
      hasSecondRegion,
    })
    const leaking = all.filter(
      ({ dns, hosts }) =>
        !dns && !names.every((name) => hosts.some((line) => line.startsWith(`${name}:`))),
    )
    expect(leaking).toEqual([])
  },
)
