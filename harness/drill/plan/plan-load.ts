import { seconds } from '../../lib/time.ts'
import { findRate } from '../../project/limits.ts'
import type { Project } from '../../project/project.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import { computeMaxLoadMs, countNeeded } from '../judge/latency.ts'
import type { ScenarioLoad } from '../load/k6.ts'
import { MAX_SAMPLING_MS } from '../load/load.decide.ts'
import type { LoadPlan } from '../record/plan.ts'
import type { System } from './system.ts'

const ADDED_LISTS = 0.05

type LoadSystem = Pick<System, 'project' | 'scripts'>

/** Returns the scenario's script, or else the project's. A doubling load is always the built-in one. */
export const chooseScript = (load: ScenarioLoad | undefined, project: Project) =>
  load === undefined || load.doublings ? undefined : (load.script ?? project.load)

/** Returns the objectives that the thresholds of a scenario's script add. */
export function listThresholds(
  load: ScenarioLoad | undefined,
  { project, scripts }: LoadSystem,
): readonly Objective[] {
  return scripts?.get(chooseScript(load, project) ?? '')?.thresholds ?? []
}

/** Adapts the load of the scenario `name` to a project. */
export function planLoad(
  name: string,
  load: ScenarioLoad,
  objectives: readonly Objective[],
  { project, scripts }: LoadSystem,
): LoadPlan {
  const script = chooseScript(load, project)
  if (script !== undefined) {
    const { sha256, rampMs } = scripts?.get(script) ?? {}
    const rate = load.script && load.perSecond && { rate: load.perSecond }
    return { lengthMs: load.lengthMs, script: { name: script, sha256, rampMs, ...(rate || {}) } }
  }
  const { script: _, ...keyValue } = load
  // A doubling load keeps its own rates.
  return load.doublings ? keyValue : fitKeyValueLoad(keyValue, objectives, findRate(name, project))
}

/**
 * Applies the project's rate, adds list requests if they have a limit, and extends the load until
 * each enforced objective has enough samples.
 */
function fitKeyValueLoad(
  load: LoadPlan,
  objectives: readonly Objective[],
  rate = load.perSecond ?? 1,
): LoadPlan {
  const { writes = 0 } = load
  const limits = objectives.filter((each) => each.kind === 'latency' || each.kind === 'errors')
  const hasListLimit = limits.some((each) => each.kind === 'latency' && each.operation === 'list')
  const lists = load.lists || (hasListLimit ? Math.min(ADDED_LISTS, 1 - writes) : 0)
  const shares: Record<string, number> = { read: 1 - writes - lists, write: writes, list: lists }
  const lengths = limits.map((each) => {
    const share = each.kind === 'latency' && each.operation ? (shares[each.operation] ?? 0) : 1
    if (each.isInformational || share < 0.001) return 0
    return seconds(Math.ceil((1.1 * countNeeded(each)) / (rate * share)))
  })
  const lengthMs = Math.max(load.lengthMs, ...lengths)
  return { ...load, perSecond: rate, lengthMs, ...(lists > 0 && { lists }) }
}

/** Returns the time that the deadline allows for one measurement of a load. */
export function computeMeasurementMs(load: LoadPlan | undefined): number {
  if (load === undefined) return 0
  const { lengthMs, doublings, script } = load
  if (doublings) return (1 + doublings) * lengthMs
  if (script === undefined) return computeMaxLoadMs(lengthMs)
  return (script.rampMs ?? 0) + computeMaxLoadMs(Math.max(lengthMs, MAX_SAMPLING_MS))
}
