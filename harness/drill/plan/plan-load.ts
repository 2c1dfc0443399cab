import { seconds } from '../../lib/time.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import { countNeeded } from '../judge/latency.ts'
import type { LoadPlan } from '../record/plan.ts'

const ADDED_LISTS = 0.05
/** Extra time for the baseline and the outage, whose requests are not judged. */
const FAULT_SECONDS = 30

/**
 * Adapts a scenario's load to a project. Applies the project's rate, adds list requests if they
 * have a limit, and extends the load until each enforced objective has enough samples.
 * @param options `rate` is in requests per second
 */
export function planLoad(
  load: LoadPlan,
  objectives: readonly Objective[],
  { rate = load.perSecond, hasFault }: { rate?: number | undefined; hasFault: boolean },
): LoadPlan {
  if (load.doublings) return load // a doubling load keeps its own rates
  const limits = objectives.filter((each) => each.kind === 'latency' || each.kind === 'errors')
  const hasListLimit = limits.some((each) => each.kind === 'latency' && each.operation === 'list')
  const lists = load.lists || (hasListLimit ? Math.min(ADDED_LISTS, 1 - load.writes) : 0)
  const shares = { read: 1 - load.writes - lists, write: load.writes, list: lists }
  const lengths = limits.map((each) => {
    const share = each.kind === 'latency' && each.operation ? shares[each.operation] : 1
    if (each.isInformational || share < 0.001) return 0
    const needed = Math.ceil((1.1 * countNeeded(each)) / (rate * share))
    return seconds(hasFault ? Math.ceil(1.2 * needed) + FAULT_SECONDS : needed)
  })
  const lengthMs = Math.max(load.lengthMs, ...lengths)
  return { ...load, perSecond: rate, lengthMs, ...(lists > 0 && { lists }) }
}
