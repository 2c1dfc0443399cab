/** What faults affect, and therefore which objectives can see them. */

import type { Objective } from '../../verdict/record/objectives.ts'
import { type Effect, type Fault, splitSelector } from './fault.ts'

const OUTAGES = ['nodes', 'requests', 'latency'] as const

/** What each objective can see. The other objectives, such as `noOutage()`, suit any fault. */
export const SEEN_EFFECTS = {
  failover: OUTAGES,
  rto: [...OUTAGES, 'secrets'],
  rpo: ['nodes', 'disks', 'secrets'],
  dnsFailover: ['region'],
  noEmptyVault: ['disks', 'region'],
} as const satisfies Record<string, readonly Effect[]>
export type Measure = keyof typeof SEEN_EFFECTS

/** Returns the function that creates an objective, if the objective sees only some faults. */
export function findMeasure(objective: Objective): Measure | undefined {
  if (objective.kind === 'recovery') return objective.isFailover ? 'failover' : 'rto'
  if (objective.kind === 'no-empty-vault') return 'noEmptyVault'
  if (objective.kind === 'dns') return 'dnsFailover'
  return objective.kind === 'rpo' ? 'rpo' : undefined
}

/** Whether an objective can see a fault. A failover needs a fault that can hit the leader. */
export function canSee(measure: Measure, { kind, selector }: Fault): boolean {
  if (measure === 'failover' && selector === 'standby') return false
  const seen: readonly Effect[] = SEEN_EFFECTS[measure]
  return kind.affects.some((effect) => seen.includes(effect))
}

/** Lists the objectives that see only some faults, and can see one of these. */
export const listMeasures = (faults: readonly Fault[]): readonly Measure[] =>
  (Object.keys(SEEN_EFFECTS) as Measure[]).filter((measure) =>
    faults.some((fault) => canSee(measure, fault)),
  )

/** Lists what these faults affect. */
export const listEffects = (faults: readonly Fault[]): readonly Effect[] => [
  ...new Set(faults.flatMap(({ kind }) => kind.affects)),
]

/** Whether a fault leaves too few nodes for an election. */
export const costsQuorum = ({ kind, selector }: Fault): boolean =>
  kind.affects.includes('nodes') &&
  splitSelector(selector).some((part) => ['standbys', 'majority', 'all'].includes(part))

/** Whether clients are certain to see an outage. */
export const causesOutage = (fault: Fault): boolean =>
  costsQuorum(fault) ||
  (fault.kind.affects.includes('nodes') && splitSelector(fault.selector).includes('leader'))
