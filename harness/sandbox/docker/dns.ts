import { Resolver } from 'node:dns/promises'
import { createZone, readZone } from '../../cluster/aws/aws.ts'
import {
  FIRST_REGION,
  getBalancerName,
  getDnsZone,
  REGIONS,
  SECOND_REGION,
} from '../../cluster/regions.ts'
import { until } from '../../lib/until.ts'
import type { Engine } from '../engine/engine.ts'
import { requireImage } from '../stack.ts'
import type { DockerStack } from './stack.ts'

/** The TTL of the DNS records, in seconds. */
const TTL = 60

/** Starts the DNS server, which points to the first region. Returns `host:port` for this host. */
export async function startDns(
  { isLocal }: Engine,
  cluster: DockerStack,
  signal: AbortSignal | undefined,
): Promise<string> {
  const { network, dns, awsUrl } = cluster.data
  const container = await cluster.create('dns', {
    image: requireImage(cluster.data, 'dns'),
    network: { name: network, ...(dns && { ip: dns }) },
    publish: isLocal ? [] : ['53/udp'],
  })
  const { names } = cluster
  const record = (name: string, host: string) => ({ name, ttl: TTL, address: cluster.ip(host) })
  const zone = createZone(awsUrl, getDnsZone(names), [
    record(names.hostname, FIRST_REGION.balancer),
    ...REGIONS.map((region) => record(getBalancerName(region, names), region.balancer)),
  ])
  await Promise.all([zone, container.start()])
  await until('the DNS server serves the zone', () => serveZone(cluster), {
    withinMs: 30_000,
    signal,
  })
  const { host, port } = await container.endpoint('53/udp')
  return `${host}:${port}`
}

/** Copies the records to the DNS server: LocalStack's Route 53 serves no queries. */
export async function serveZone(cluster: DockerStack): Promise<void> {
  const records = await readZone(cluster.data.awsUrl)
  const commands = records.flatMap(({ name, ttl, address }) => [
    `{ knotc zone-unset . ${name} A || true; }`, // the record may not exist yet
    `knotc zone-set . ${name} ${ttl} A ${address}`,
  ])
  const begin = '{ knotc zone-abort . || true; } && knotc zone-begin .'
  const script = [begin, ...commands, 'knotc zone-commit .'].join(' && ')
  await cluster.container('dns').script(script)
}

/** Returns the region that the public host name resolves to. */
export async function findServingRegion(cluster: DockerStack, dns: string): Promise<DockerStack> {
  const resolver = new Resolver({ timeout: 2000 })
  resolver.setServers([dns])
  const [address] = await resolver.resolve4(cluster.names.hostname)
  return address === cluster.ip(SECOND_REGION.balancer) ? cluster.secondRegion : cluster
}
