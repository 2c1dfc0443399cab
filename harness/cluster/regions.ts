import { listHostAliases } from '../project/network.ts'
import type { NetworkNames, SiteNames } from '../spec/site-names.ts'
import { listRegionNames } from './aws/aws.ts'

/** One of the site's two AWS regions, and the name of the container of its load balancer. */
export type Region = {
  readonly index: 0 | 1
  readonly balancer: string
}

export const FIRST_REGION: Region = { index: 0, balancer: 'balancer' }
export const SECOND_REGION: Region = { index: 1, balancer: 'west-balancer' }
export const REGIONS = [FIRST_REGION, SECOND_REGION]

/** Returns a name such as `us-east-1`. */
export const nameRegion = ({ index }: Region, names: SiteNames | undefined): string =>
  listRegionNames(names)[index]

const WEST_NODES: readonly string[] = ['west-1', 'west-2', 'west-3']

/** Lists the nodes of a region. The first region uses `site.hosts`. */
export const listRegionNodes = (region: Region, { hosts }: NetworkNames): readonly string[] =>
  region === SECOND_REGION ? WEST_NODES : hosts

export const listRegions = (hasSecondRegion: boolean | undefined): readonly Region[] =>
  hasSecondRegion ? REGIONS : [FIRST_REGION]

/** Lists the nodes of both regions, whether a cluster has the second region or not. */
export const listAllNodes = ({ hosts }: NetworkNames) => [...hosts, ...WEST_NODES]

export const getHostRegion = (netns: string): Region =>
  [...WEST_NODES, SECOND_REGION.balancer].includes(netns) ? SECOND_REGION : FIRST_REGION

/** Returns the DNS zone: `example.com` for both `vault.example.com` and `example.com`. */
export const getDnsZone = ({ hostname }: NetworkNames): string =>
  hostname.replace(/^[^.]+\.(?=.*\.)/, '')

/** Returns the DNS name of a region's load balancer, such as `lb.us-east-1.example.com`. */
export const getBalancerName = (region: Region, names: SiteNames): string =>
  `lb.${nameRegion(region, names)}.${getDnsZone(names)}`

/** Maps each host name that `ssh` accepts in the sandbox to its node or load balancer. */
export function mapSshHosts(names: SiteNames): ReadonlyMap<string, string> {
  const named = (host: string, place = host) =>
    listHostAliases(host, names).map((alias) => [alias, place] as const)
  return new Map([
    ...listAllNodes(names).flatMap((node) => named(node)),
    ...named(names.balancerHost, FIRST_REGION.balancer),
    ...REGIONS.map((region) => [getBalancerName(region, names), region.balancer] as const),
  ])
}

/** Lists every host name that resolves in the sandbox of a project. */
export const listSandboxAddresses = (names: SiteNames): readonly string[] => [
  ...mapSshHosts(names).keys(),
  names.hostname,
  'localhost',
  '127.0.0.1',
]
