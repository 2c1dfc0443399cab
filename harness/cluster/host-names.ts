import { listHostAliases } from '../project/network.ts'
import type { SiteNames } from '../verdict/record/plan.ts'
import { FIRST_REGION, getBalancerName, listRegionNodes, SECOND_REGION } from './regions.ts'

/** Maps each host name that `ssh` accepts in the sandbox to its node or load balancer. */
export function mapSshHosts(names: SiteNames): ReadonlyMap<string, string> {
  const regions = [FIRST_REGION, SECOND_REGION]
  const named = (host: string, place = host) =>
    listHostAliases(host, names).map((alias) => [alias, place] as const)
  return new Map([
    ...regions.flatMap((region) => listRegionNodes(region, names)).flatMap((node) => named(node)),
    ...named(names.balancerHost, FIRST_REGION.balancer),
    ...regions.map((region) => [getBalancerName(region, names), region.balancer] as const),
  ])
}

/** Lists every host name that resolves in the sandbox of a project. */
export const listSandboxAddresses = (names: SiteNames): readonly string[] => [
  ...mapSshHosts(names).keys(),
  names.hostname,
  'localhost',
  '127.0.0.1',
]
