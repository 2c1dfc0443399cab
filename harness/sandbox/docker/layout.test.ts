import { expect, test } from 'vitest'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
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
