/** Decides where each objective of a scenario applies, so that the judge only has to read that. */

import { isDeepStrictEqual } from 'node:util'
import { type LimitSources, resolveObjective, type Slot } from '../../project/limits.ts'
import { isSlo } from '../../project/objectives.ts'
import {
  isEnforcedIn,
  isOfLoad,
  type Objective,
  type Period,
} from '../../verdict/record/objectives.ts'
import { canSee, listEffects } from '../faults/effects.ts'
import type { Plan } from '../record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { hasProbe, listRepairSteps, type Step } from '../scenario/steps.ts'

/** These objectives judge the whole run, even if a step lists them. */
const OF_WHOLE_RUN: readonly Objective['kind'][] = [
  'no-lost-writes',
  'consistency',
  'no-alert',
  'application',
]

/** A slot whose objective has its step or its periods. */
type Placed = Slot & { readonly isOfStep: boolean }

export const isPlaced = (slot: Slot): slot is Placed => 'isOfStep' in slot

type Scope = Pick<Objective, 'step' | 'periods'>

/**
 * Gives an objective its step or its periods.
 * @param listedIn the step that lists the objective, and the periods if a part of its repair does
 */
export function placeSlot(slot: Slot, scenario: Scenario, listedIn: Scope = {}): readonly Placed[] {
  const isOfStep = listedIn.step !== undefined
  const isWhole = listedIn.periods === undefined && isOneIncident(scenario)
  return listScopes(slot.objective.kind, scenario.steps, isWhole ? {} : listedIn).map((scope) => {
    return { ...slot, objective: { ...slot.objective, ...scope }, isOfStep }
  })
}

/** If an incident is the whole scenario, its objectives judge the whole run, and do not name it. */
const isOneIncident = ({ steps, objectives }: Scenario): boolean =>
  objectives.length === 0 && steps.length === 1 && steps[0]?.type === 'incident'

function listScopes(
  kind: Objective['kind'],
  steps: readonly Step[],
  { step, periods }: Scope,
): readonly Scope[] {
  if (kind === 'latency' || kind === 'errors') {
    return [{ ...(step && { step }), periods: periods ?? listSloPeriods(steps, step) }]
  }
  if (OF_WHOLE_RUN.includes(kind)) return [{}]
  if (step !== undefined) return [{ step }]
  const numbers = steps.flatMap((each, i) => (isJudgedApart(kind, each) ? i + 1 : []))
  const hasLaterSteps = steps.findIndex(({ faults }) => faults.length > 0) < steps.length - 1
  return hasLaterSteps && numbers.length > 0 ? numbers.map((each) => ({ step: each })) : [{}]
}

/**
 * Gives each distinct objective a unique ID. Of those with one name, the scenario's or else the first
 * step's has the plain name, and the others add their step, as in `rto@3`.
 */
export function nameSlots(placed: readonly Placed[], sources: LimitSources): readonly Placed[] {
  // `--limit` names an ID, so the IDs must not depend on it.
  const stated = placed.map((slot) => resolveObjective(slot, { ...sources, options: undefined }))
  const slots = placed.filter((_, i) => {
    const objective = stated[i] as Objective
    const isFirst = stated.findIndex((other) => isDeepStrictEqual(other, objective)) === i
    return isFirst && !isRepeated(objective, stated)
  })
  const getName = (slot: Placed) =>
    `${slot.objective.id}${slots.some((other) => isBeside(slot, other)) ? '-informational' : ''}`
  return slots.map((slot) => {
    const { step, periods } = slot.objective
    const name = getName(slot)
    const same = slots.filter((other) => getName(other) === name)
    const plain = same.find(({ objective }) => objective.step === undefined) ?? same[0]
    const suffix = `@${step}${periods?.[0]?.kind === 'repair' ? '-repair' : ''}`
    const id = step === undefined || slot === plain ? name : name + suffix
    return { ...slot, objective: { ...slot.objective, id } }
  })
}

/** Whether the scenario already has the same SLO limit in all periods of a step's objective. */
function isRepeated(objective: Objective, all: readonly Objective[]): boolean {
  const { step, periods, ...limit } = objective
  if (step === undefined || periods === undefined) return false
  return all.some((general) => {
    const { periods: _, ...other } = general
    return isDeepStrictEqual(other, limit) && periods.every((each) => isEnforcedIn(general, each))
  })
}

/** Whether an informational limit is shown beside another limit of its name. */
function isBeside(slot: Placed, other: Placed): boolean {
  if (slot.objective.id !== other.objective.id || other.showsOverride) return false
  if (slot.showsOverride) return true
  const isSameStep = slot.objective.step === other.objective.step
  return isSameStep && slot.isFixed === true && slot.isInformational === true && !other.isOfStep
}

/** Whether an objective of the scenario measures from the first fault of this step. */
function isJudgedApart(kind: Objective['kind'], { faults, procedures }: Step): boolean {
  if (kind === 'repair') return faults.length > 0 && procedures.length > 0
  return kind === 'no-empty-vault' && faults.some((fault) => canSee('noEmptyVault', fault))
}

/** Lists where the SLO of one step applies, or else that of the scenario. */
function listSloPeriods(steps: readonly Step[], only: number | undefined): readonly Period[] {
  const all = steps.flatMap(({ type, faults, lastsMs }, i): Period[] => {
    const step = i + 1
    const isLeftAlone = lastsMs !== undefined || listRepairSteps(steps[i] as Step).length === 0
    const applies = {
      step: type === 'wait' || (type !== 'incident' && step === only),
      fault: type === 'incident' && isLeftAlone,
      after: faults.length > 0,
    }
    return (['step', 'fault', 'after'] as const).flatMap((kind) =>
      applies[kind] ? { kind, step } : [],
    )
  })
  return only === undefined
    ? [{ kind: 'baseline', step: 0 }, ...all]
    : all.filter(({ step }) => step === only)
}

/**
 * While a fault lasts, the SLO of its incident replaces that of the scenario. A script's thresholds
 * also apply to each procedure and each step with code that has an SLO.
 */
export function fitPeriods(
  all: readonly { readonly objective: Objective; readonly isOfStep: boolean }[],
): Objective[] {
  const ofSteps = all.flatMap(({ objective, isOfStep }) => (isOfStep ? objective : []))
  return all.map(({ objective, isOfStep }) =>
    isOfStep ? objective : fitToSteps(objective, ofSteps),
  )
}

function fitToSteps(objective: Objective, ofSteps: readonly Objective[]): Objective {
  if (!isOfLoad(objective)) return objective
  const isReplaced = (period: Period) =>
    period.kind === 'fault' &&
    ofSteps.some((each) => replaces(each, objective) && isEnforcedIn(each, period))
  const own = (objective.periods ?? []).filter((period) => !isReplaced(period))
  const added = (objective.threshold ? ofSteps : [])
    .flatMap(({ periods = [] }) => periods)
    .filter(({ kind }) => kind === 'step' || kind === 'repair')
  return { ...objective, periods: removeDuplicates([...own, ...added]) }
}

/** Whether an objective limits all requests that another one limits. */
function replaces(own: Objective, general: Objective): boolean {
  if (own.isInformational || own.kind !== general.kind) return false
  if (own.kind !== 'latency' || general.kind !== 'latency') return true
  const hasOperation = own.operation === undefined || own.operation === general.operation
  return hasOperation && own.percentile >= general.percentile
}

const removeDuplicates = <T>(all: readonly T[]): T[] => [
  ...new Map(all.map((each) => [JSON.stringify(each), each])).values(),
]

/** Whether a delay before the repair of a step counts for an objective, although clients are served. */
export const isRepairTimed = (
  step: Step,
  number: number,
  { objectives }: Pick<Plan, 'objectives'>,
): boolean =>
  listRepairSteps(step).length > 0 &&
  (hasProbe(step) ||
    listEffects(step.faults).includes('secrets') ||
    objectives.some((each) => each.kind === 'repair' && (each.step ?? number) === number))

/** Whether an SLO applies while a procedure runs, which then competes with the servers for CPU. */
export const judgesProcedureLatency = ({ steps }: Scenario): boolean =>
  steps.some((step) => {
    const parts = step.type === 'incident' ? step.repair : [step]
    return step.procedures.length > 0 && parts.some(({ objectives }) => objectives.some(isSlo))
  })
