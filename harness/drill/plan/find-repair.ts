import type { Seal } from '../../spec/cluster-options.ts'
import type { PlannedFault } from '../faults/fault.ts'
import type { Scenario } from '../scenario/scenario.ts'

type Active = Pick<PlannedFault, 'kind' | 'on'>

/** Lists, in order, the procedures with which scenarios repair the state that these faults have left. */
export function findRepairs(
  scenarios: readonly Scenario[],
  faults: readonly Active[],
  { nodes, seal, hasNewQuorum }: State,
): readonly string[] {
  const repairs = scenarios
    .filter(({ cluster }) => (cluster?.seal ?? seal) === seal)
    .flatMap(({ steps }) => steps)
    .flatMap((step) => {
      if (step.type !== 'incident' || step.injects.length > 1) return []
      const [[fault], [procedure]] = [step.injects, step.procedures]
      return fault && procedure ? { ...fault, name: procedure.name } : []
    })
  const { losses = [], others = [] } = Object.groupBy(faults, (each) =>
    losesDisks(each) ? 'losses' : 'others',
  )
  // The number of lost disks decides the procedure, whichever faults have destroyed them.
  const lost = nodes.filter((node) => losses.some(({ on }) => on.includes(node))).length
  const isTotal = lost === nodes.length
  const lacksQuorum = lost >= nodes.length / 2 && !hasNewQuorum
  const extent = isTotal ? 'all' : lacksQuorum ? 'majority' : 'standby'
  const ofExtent = repairs.filter((each) => losesDisks(each) && each.selector === extent)
  const findSame = (among: typeof repairs, fault?: Active) =>
    among.find(({ kind }) => kind.name === fault?.kind.name)
  const found = [
    // Nodes that have their data come first, because a replacement needs their quorum.
    ...(isTotal ? [] : others.map((fault) => findSame(repairs, fault))),
    lost > 0 ? (findSame(ofExtent, losses.at(-1)) ?? ofExtent[0]) : undefined,
  ]
  return [...new Set(found.flatMap((each) => each?.name ?? []))]
}

const losesDisks = ({ kind: { affects } }: Pick<Active, 'kind'>): boolean =>
  affects.includes('nodes') && affects.includes('disks')

type State = {
  readonly nodes: readonly string[]
  readonly seal: Seal
  /** Whether the remaining nodes serve by themselves, as they do after a recovery with peers.json. */
  readonly hasNewQuorum?: boolean
}
