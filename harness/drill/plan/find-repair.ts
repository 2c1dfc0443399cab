import type { Seal } from '../../verdict/record/plan.ts'
import type { Scenario } from '../scenario/scenario.ts'

type Injected = {
  readonly kind: string
  readonly selector: string
  /** The number of hosts that have the fault, and the size of the cluster. */
  readonly hosts: number
  readonly nodes: number
  readonly seal: Seal
}

/** Returns the first procedure with which a scenario repairs this fault alone, if one does. */
export function findRepair(scenarios: readonly Scenario[], fault: Injected): string | undefined {
  const repairs = scenarios
    .filter(({ cluster }) => (cluster?.seal ?? fault.seal) === fault.seal)
    .flatMap(({ steps }) => steps)
    .flatMap((step) => {
      if (step.type !== 'incident' || step.injects.length > 1) return []
      const [{ kind, selector } = {}] = step.injects
      const [procedure] = step.procedures
      return kind?.name === fault.kind && procedure ? { selector, name: procedure.name } : []
    })
  const ofOneNode = fault.hosts === 1 ? [fault.selector, 'standby', 'leader'] : [fault.selector]
  const selectors = fault.hosts === fault.nodes ? ['all'] : ofOneNode
  return selectors.flatMap((each) => repairs.find(({ selector }) => selector === each) ?? [])[0]
    ?.name
}
