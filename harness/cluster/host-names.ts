import { aliasesOf } from '../project/network.ts'
import type { SiteNames } from '../verdict/record/plan.ts'
import { balancerNameOf, FIRST_REGION, nodesIn, SECOND_REGION } from './regions.ts'

/** Maps each host name that `ssh` accepts in the sandbox to its node or load balancer. */
export function sshHostsOf(names: SiteNames): ReadonlyMap<string, string> {
  const regions = [FIRST_REGION, SECOND_REGION]
  const named = (host: string, place = host) =>
    aliasesOf(host, names).map((alias) => [alias, place] as const)
  return new Map([
    ...regions.flatMap((region) => nodesIn(region, names)).flatMap((node) => named(node)),
    ...named(names.balancerHost, FIRST_REGION.balancer),
    ...regions.map((region) => [balancerNameOf(region, names), region.balancer] as const),
  ])
}

/** Lists every host name that resolves in the sandbox of a project. */
export const addressesOf = (names: SiteNames): readonly string[] => [
  ...sshHostsOf(names).keys(),
  names.hostname,
  'localhost',
  '127.0.0.1',
]
