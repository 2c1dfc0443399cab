import { balancerNameOf, FIRST_REGION, nodesIn, SECOND_REGION } from '../cluster/layout.ts'
import { aliasesOf } from '../project/network.ts'
import { DEFAULT_NAMES, type SiteNames } from '../record/plan.ts'

/** Every name of a host that `ssh` reaches in the sandbox of a project. */
export const hostsOf = (names: SiteNames): readonly string[] => [
  ...[...names.hosts, ...nodesIn(SECOND_REGION, names), names.balancerHost].flatMap((host) =>
    aliasesOf(host, names),
  ),
  balancerNameOf(FIRST_REGION, names),
  balancerNameOf(SECOND_REGION, names),
]

export const HOSTS = hostsOf(DEFAULT_NAMES)

/** Every host name that resolves in the sandbox of a project. */
export const addressesOf = (names: SiteNames): readonly string[] => [
  ...hostsOf(names),
  names.hostname,
  'localhost',
  '127.0.0.1',
]
