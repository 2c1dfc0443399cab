/** Lists the objectives that a plan will have, from what the scenario lists and what overrides add. */

import type { Objective } from '../verdict/record/objectives.ts'
import {
  findGeneralLimit,
  findOverride,
  getLimitField,
  type LimitSources,
  listOverriddenNames,
  readLimit,
  type Slot,
} from './limits.ts'
import {
  getSloKey,
  type ProjectObjective,
  type ScenarioObjective,
  SLO,
  TIMED,
} from './objectives.ts'

type SloLimits = NonNullable<ProjectObjective['limits']>

/** Who lists an objective. A step takes the limits that its `slo()` lacks from `inherited`. */
type Owner = { readonly isStep: boolean; readonly inherited?: SloLimits }

/** Returns the slots of one listed objective. An `slo()` has one for each of its limits. */
export function listSlots(
  listed: ScenarioObjective,
  sources: LimitSources,
  owner: Owner = { isStep: false },
): readonly Slot[] {
  if (listed.kind !== 'project') return [buildOwnSlot(listed, owner)]
  const { name, isInformational, isPlanned, restartsLeader } = listed
  const about = isInformational && { isInformational }
  if (name === 'latency') {
    return listSloSlots(listed.limits ?? {}, sources, owner).map((slot) => ({ ...slot, ...about }))
  }
  const isSingle = restartsLeader && sources.project.server.nodes === 1
  return [{ ...buildSlot(isSingle ? 'rto' : name, isPlanned), ...about }]
}

function buildOwnSlot(listed: Objective, { isStep }: Owner): Slot {
  const { step: _, periods: __, ...whole } = listed
  const limit = readLimit(listed)
  if (limit === undefined) return { objective: whole }
  const { source, isInformational, ...objective } = whole
  Reflect.deleteProperty(objective, getLimitField(listed))
  const isAlert = listed.kind === 'alert'
  return {
    objective,
    name: isAlert ? 'alert' : listed.id,
    own: { limit, source },
    ...(isStep && !isAlert && { isFixed: true }),
    ...(isInformational && { isInformational }),
  }
}

const SHAPES = { ...TIMED, ...SLO }

const buildSlot = (name: keyof typeof SHAPES, isPlanned = false): Slot => ({
  objective: { id: name, ...(isPlanned ? { kind: 'no-outage' } : SHAPES[name]) },
  name,
})

/** The latency limits of an SLO come from one source as a group, and so does its error rate. */
function listSloSlots(limits: SloLimits, sources: LimitSources, owner: Owner): readonly Slot[] {
  const ids = Object.keys(SLO) as readonly (keyof typeof SLO)[]
  const listStated = (stated: SloLimits = {}, about: Pick<Slot, 'isFixed'> = {}) =>
    ids.flatMap((id) => {
      const limit = stated[getSloKey(id)]
      if (limit === undefined) return []
      return { ...buildSlot(id), own: { limit, source: 'the scenario' }, ...about }
    })
  const groups = [
    listStated(limits, owner.isStep ? { isFixed: true } : {}),
    listStated(owner.inherited),
    ids
      .filter((id) => !id.includes('-') || findGeneralLimit(id, sources))
      .map((id) => buildSlot(id)),
  ]
  const hasKindOf = (slot: Slot) => (group: readonly Slot[]) =>
    group.some(({ objective }) => objective.kind === slot.objective.kind)
  return groups.flatMap((group) => group.filter((slot) => groups.find(hasKindOf(slot)) === group))
}

/**
 * Returns the slots that the overrides for a scenario add: an objective that the scenario lacks, and
 * an informational limit beside each objective of its name.
 * @param isPlanned whether the scenario's failovers are planned ones
 */
export const listOverrideSlots = (
  listed: readonly Slot[],
  sources: LimitSources,
  isPlanned: boolean,
): readonly Slot[] =>
  listOverriddenNames(sources).flatMap((name) => {
    const same = listed.filter((slot) => slot.name === name)
    const addable = Object.hasOwn(SHAPES, name)
      ? [buildSlot(name as keyof typeof SHAPES, isPlanned && name === 'failover')]
      : []
    const isLacking = same.every(({ isFixed, isInformational }) => isFixed && isInformational)
    const shown = (same.length > 0 ? same : addable).map(
      ({ own: _, isFixed: __, isInformational: ___, ...slot }): Slot => slot,
    )
    return [
      ...(isLacking && findOverride(name, sources) ? addable : []),
      ...(findOverride(name, sources, true) ? shown : []).map((slot) => {
        return { ...slot, showsOverride: true as const }
      }),
    ]
  })
