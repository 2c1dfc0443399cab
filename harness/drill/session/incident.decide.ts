/**
 * The state of an incident. Its rules keep vault-drill from doing the work of a repair: what a
 * repair has achieved is observed before anything is healed or unsealed.
 */

import type { PlannedFault } from '../faults/fault.ts'
import { isFunctionFault } from '../record/effects.ts'
import type { Plan } from '../record/plan.ts'
import type { Step } from '../scenario/steps.ts'

/**
 * What was done about a fault.
 * - `procedure-began`: a procedure runs, or has failed
 * - `procedure-ran`: a procedure has ended without an error
 * - `repair-ran`: the incident's repair has ended, and ran no procedure for the fault
 * - `code-ran`: the same, for a fault that the repair itself has injected
 */
type Treatment = 'nothing' | 'procedure-began' | 'procedure-ran' | 'repair-ran' | 'code-ran'

type Faults = readonly PlannedFault[]

export type IncidentState = {
  /** The faults that are not healed yet. */
  readonly active: readonly Entry[]
  /** The nodes whose faults were healed, and that no repair had to bring back. */
  readonly healedNodes: readonly string[]
  /** The repair has reached its end, even if its own code has healed all faults. */
  readonly hadRepair: boolean
}

export const NO_INCIDENT: IncidentState = { active: [], healedNodes: [], hadRepair: false }

export type Transition =
  | { readonly type: 'injected' | 'procedure-ran' | 'repair-checked'; readonly faults: Faults }
  | { readonly type: 'procedure-began' | 'unsealed' }
  /** `faults` were active when the repair began. */
  | { readonly type: 'repair-ended'; readonly faults: Faults }
  | ({ readonly type: 'healed'; readonly faults: Faults } & NodesAtHealing)

type NodesAtHealing = {
  /** The nodes that were waiting for their key holders before the healing. */
  readonly sealed: readonly string[]
  /** The nodes that have failed in this incident. A function names none itself. */
  readonly targets: readonly string[]
}

type Entry = {
  readonly fault: PlannedFault
  readonly treatment: Treatment
  /** The fault was checked since its last treatment. */
  readonly isChecked?: true
}

/** Returns the state after a transition. */
export function advance(state: IncidentState, transition: Transition): IncidentState {
  const { active, healedNodes } = state
  const isNamed = ({ fault }: Entry) => 'faults' in transition && transition.faults.includes(fault)
  const treat = (treatment: Treatment, applies: (entry: Entry) => boolean) =>
    active.map((entry) => (applies(entry) ? { fault: entry.fault, treatment } : entry))
  switch (transition.type) {
    case 'injected': {
      const added = transition.faults.map((fault): Entry => ({ fault, treatment: 'nothing' }))
      return { ...state, active: [...active, ...added] }
    }
    case 'procedure-began':
      // From now on, it is the procedure's job to unseal the nodes that were healed earlier.
      return { ...state, active: treat('procedure-began', () => true), healedNodes: [] }
    case 'procedure-ran':
      return { ...state, active: treat('procedure-ran', isNamed) }
    case 'repair-ended': {
      const treated = active.map((entry): Entry => {
        if (entry.treatment !== 'nothing') return entry
        return { ...entry, treatment: isNamed(entry) ? 'repair-ran' : 'code-ran' }
      })
      return { ...state, active: treated, hadRepair: true }
    }
    case 'repair-checked': {
      // Later procedures are not responsible for these faults, but a healing may still be due.
      const left = active.filter((each) => !isNamed(each) || isHealable(each))
      const marked = left.map(
        (each): Entry => (isNamed(each) ? { ...each, isChecked: true } : each),
      )
      return { ...state, active: marked }
    }
    case 'healed': {
      const nodes = active.filter(isNamed).flatMap((each) => listHealedNodes(each, transition))
      return {
        ...state,
        active: active.filter((each) => !isNamed(each)),
        healedNodes: [...healedNodes, ...nodes],
      }
    }
    case 'unsealed':
      return { ...state, healedNodes: [] }
  }
}

/** A node that a repair had to bring back, or has left sealed, stays the repair's job. */
function listHealedNodes(entry: Entry, { sealed, targets }: NodesAtHealing): readonly string[] {
  const { kind } = entry.fault
  const on = isFunctionFault(kind) ? targets : entry.fault.on
  if (!wasRepaired(entry)) return on
  return kind.isRepairable ? [] : on.filter((node) => !sealed.includes(node))
}

const hadProcedure = ({ treatment }: Entry): boolean =>
  treatment === 'procedure-began' || treatment === 'procedure-ran'

/** Whether a procedure or a function was meant to repair a fault. The rules are the same for both. */
const wasRepaired = (entry: Entry): boolean =>
  hadProcedure(entry) || entry.treatment === 'repair-ran'

const isHealable = ({ fault }: Entry): boolean => fault.kind.heal !== undefined

const toFaults = (entries: readonly Entry[]): Faults => entries.map(({ fault }) => fault)

/** Lists the faults that are not healed yet. */
export const listActiveFaults = ({ active }: IncidentState): Faults => toFaults(active)

/**
 * Lists the faults that a repair must have removed. It only has to mitigate the other faults.
 * @param isIncidentEnd false after an error. A procedure that has stopped has then failed the run
 *   already. At the end of an incident, the scenario's code has caught that error.
 */
export const listFaultsToCheck = ({ active }: IncidentState, isIncidentEnd: boolean): Faults =>
  toFaults(
    active
      .filter(({ fault, isChecked }) => fault.kind.isRepairable && !isChecked)
      .filter((entry) =>
        isIncidentEnd ? wasRepaired(entry) : entry.treatment === 'procedure-ran',
      ),
  )

/**
 * Whether a step must wait until the servers have left the tripled Raft timeouts of their start.
 * @param objectives those of the step
 * @param run `isUntuned` means that `performance_multiplier` is above 1
 */
export function needsSettledServers(
  { faults, lastsMs }: Pick<Step, 'faults' | 'lastsMs'>,
  objectives: Plan['objectives'],
  { isUntuned, isQuick }: Readonly<Record<'isUntuned' | 'isQuick', boolean>>,
): boolean {
  const hasDuration = lastsMs !== undefined
  // Untuned servers that have just started would not notice a short fault.
  if (hasDuration && isUntuned) return true
  const recoveries = objectives.filter((each) => each.kind === 'recovery')
  if (recoveries.length === 0) return false
  if (!isQuick || hasDuration || recoveries.some(({ isFailover }) => isFailover)) return true
  // A function seldom causes an election, and a slow one would add only seconds to an RTO.
  return !faults.every(({ kind }) => isFunctionFault(kind))
}

/** Whether the leader may survive a step's faults, and then has to promote a node that the step joins. */
export const mayPromote = (step: Step): boolean =>
  (step.type !== 'incident' || step.repair.length > 0) &&
  !step.faults.some(({ selector }) => /(^|,) *(leader|majority|all) *(,|$)/.test(selector))

/** Whether the probe has to pass before the final healing. Without a repair, it may need the healing. */
export const mustRecoverBeforeHealing = ({ active, hadRepair }: IncidentState): boolean =>
  hadRepair || (active.length > 0 && !active.some(isHealable))

/**
 * Plans a healing.
 * @param options `only` is the name of one kind of fault. `isIncidentEnd` is false for a healing
 *   that the scenario asks for, and for the clean-up after an error.
 * @returns `waitsForService`: the clients first get time to show what the repair alone has achieved.
 *   `untreated`: the faults that must still be active, because nothing was done about them.
 */
export function planHealing(
  { active }: IncidentState,
  { only, isIncidentEnd = false }: { readonly only?: string; readonly isIncidentEnd?: boolean },
) {
  const entries = active
    .filter(isHealable)
    .filter(({ fault }) => only === undefined || fault.kind.name === only)
  return {
    faults: toFaults(entries),
    waitsForService: entries.some(({ treatment }) =>
      isIncidentEnd ? treatment !== 'nothing' : treatment === 'procedure-ran',
    ),
    untreated: toFaults(entries.filter(({ treatment }) => treatment === 'nothing')),
  }
}

/**
 * Lists the nodes that vault-drill may unseal in place of their key holders.
 * @param endsByItself whether the platform or the service manager has taken care of a fault
 */
export function listNodesToUnseal(
  { active, healedNodes }: IncidentState,
  endsByItself: (fault: PlannedFault) => boolean,
): readonly string[] {
  const ofPlatform = active.filter((entry) => !wasRepaired(entry) && endsByItself(entry.fault))
  return [...healedNodes, ...ofPlatform.flatMap(({ fault }) => fault.on)]
}

/**
 * Whether a fault, such as a partition, may keep a running server from responding. Once a procedure
 * repairs a fault, the fault no longer explains a hang.
 */
export const mayBeUnreachable = ({ active }: IncidentState, node: string): boolean =>
  active.some((entry) => {
    const { kind, on } = entry.fault
    if (isFunctionFault(kind)) return !hadProcedure(entry)
    return on.includes(node) && isHealable(entry) && !(kind.isRepairable && hadProcedure(entry))
  })
