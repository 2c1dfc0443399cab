/** What faults affect, and therefore which objectives can see them. */

import type { NetworkNames } from '../../spec/site-names.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Effect } from '../record/effects.ts'
import { type Measure, SEEN_EFFECTS } from '../record/effects.ts'
import { type Fault, selectHosts } from './fault.ts'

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
  // Only the record shows what a function has done, so the judge decides about it.
  return kind.affects.some((effect) => effect === 'unknown' || seen.includes(effect))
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

/**
 * Finds what faults that begin together cost a healthy cluster, whichever node is the leader.
 * @param names `hosts` has all nodes
 * @returns `quorum` if too few nodes are left for an election, and `leader` if clients see at least
 *   a failover. It is `undefined` if an outage is not certain.
 */
export function findCertainLoss(
  faults: readonly Fault[],
  names: NetworkNames,
): 'quorum' | 'leader' | undefined {
  const nodes = names.hosts
  const losses = nodes.map((leader) => {
    const lost = new Set(faults.flatMap((fault) => listLostNodes(fault, names, leader)))
    return { quorum: lost.size > nodes.length / 2, leader: lost.has(leader) }
  })
  if (losses.every(({ quorum }) => quorum)) return 'quorum'
  return losses.every(({ quorum, leader }) => quorum || leader) ? 'leader' : undefined
}

function listLostNodes({ kind, selector }: Fault, names: NetworkNames, leader: string) {
  if (!kind.affects.includes('nodes')) return []
  const nodes = names.hosts
  const standbys = nodes.filter((node) => node !== leader)
  const selected = selectHosts(selector, names, { leader, standbys }).flat()
  const hit = nodes.filter((node) => selected.includes(node))
  const keepsQuorum = kind.splitsCluster && hit.length > nodes.length / 2
  return keepsQuorum ? nodes.filter((node) => !hit.includes(node)) : hit
}
