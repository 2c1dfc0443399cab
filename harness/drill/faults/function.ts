/** A fault that is a function of the scenario. The probe of its incident is its witness. */

import type { Fault, FaultKind, PlannedFault } from './fault.ts'

/** The functions of a running incident that take the place of a built-in fault's. */
export type FunctionActions = Pick<FaultKind, 'inject' | 'witness' | 'heal' | 'seenWithinMs'>

/** Describes the fault for the plan. Only {@link bindFunctionFault} makes it injectable. */
export const describeFunctionFault = (title: string): Fault => ({
  selector: '',
  settings: {},
  kind: {
    name: title,
    incident: title,
    description: 'a function of the scenario',
    affects: ['unknown'],
    selectors: [''],
    inject: () => Promise.reject(new Error(`only its own incident can inject "${title}"`)),
    witness: () => [],
    // The incident itself waits for its probe after a healing.
    remains: () => [],
  },
})

/** Gives the fault the functions of a running incident. */
export function bindFunctionFault(
  { kind }: Fault,
  id: number,
  actions: FunctionActions,
): PlannedFault {
  // An `undo` could bring back the nodes that the repair has left down, so the repair is checked first.
  const checked = actions.heal && { isRepairable: true as const }
  return { id, kind: { ...kind, ...actions, ...checked }, on: [], settings: {}, found: {} }
}
