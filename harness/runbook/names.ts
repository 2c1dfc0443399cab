import { balancerNameOf, FIRST_REGION, SECOND_REGION } from '../cluster/layout.ts'
import type { SiteNames } from '../record/plan.ts'

/** The hosts that `ssh` reaches in every project. */
export const HOSTS: readonly string[] = [...FIRST_REGION.nodes, ...SECOND_REGION.nodes, 'lb']

/** Every host name that resolves in the sandbox of a project. */
export const addressesOf = (names: SiteNames): readonly string[] => [
  ...HOSTS,
  balancerNameOf(FIRST_REGION, names),
  balancerNameOf(SECOND_REGION, names),
  names.hostname,
  'localhost',
  '127.0.0.1',
]
