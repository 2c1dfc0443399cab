import { balancerNameOf, FIRST_REGION, SECOND_REGION } from '../cluster/layout.ts'
import { DEFAULT_NAMES } from '../record/plan.ts'

/** Names of the machines for `ssh`. */
export const MACHINES: readonly string[] = [
  ...FIRST_REGION.nodes,
  ...SECOND_REGION.nodes,
  ...[
    'lb',
    balancerNameOf(FIRST_REGION, DEFAULT_NAMES),
    balancerNameOf(SECOND_REGION, DEFAULT_NAMES),
  ],
]
/** Names at which a server answers. */
export const ADDRESSES: readonly string[] = [
  ...MACHINES,
  DEFAULT_NAMES.hostname,
  'localhost',
  '127.0.0.1',
]
