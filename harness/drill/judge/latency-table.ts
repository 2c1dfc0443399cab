import { describeObjective, describePeriod } from '../../verdict/judge/describe-objective.ts'
import { isEnforcedIn, isOfLoad, type ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { LatencyRow, Timeline } from '../../verdict/record/verdict.ts'
import { nameSteps } from '../record/plan.ts'
import type { Facts } from './facts.ts'
import { findWarmUpEnd, measurePeriod } from './latency.ts'
import { isInside } from './periods.ts'

/** Summarizes k6's requests after its warm-up, for each period and operation. */
export function tabulateLatencies(facts: Facts): readonly LatencyRow[] {
  const { plan, load, timeline } = facts
  const warm = findWarmUpEnd(plan.load, load)
  if (warm === undefined) return []
  const responses = load.filter((line) => 'ms' in line).filter(({ at }) => at >= warm)
  return timeline.periods.flatMap((period) => {
    const enforced = plan.objectives
      .filter(isOfLoad)
      .filter((each) => !each.isInformational && isEnforcedIn(each, period))
    const own = responses.filter(({ at }) => isInside(period, at))
    if (own.length === 0) return []
    const groups = [...Map.groupBy(own, ({ operation }) => operation)].toSorted(([a], [b]) =>
      a.localeCompare(b),
    )
    return [[undefined, own] as const, ...groups].map(([operation, all]) => {
      const times = all.flatMap(({ ok, ms }) => (ok ? ms : [])).sort((a, b) => a - b)
      const [p50, p95, p99] = [0.5, 0.95, 0.99].map(
        (share) => times[Math.ceil(share * times.length) - 1],
      )
      const counts = { requests: all.length, failed: all.length - times.length }
      const limits = enforced
        .filter((each) => (each.kind === 'latency' ? each.operation : undefined) === operation)
        .map(describeLimit)
      const names = {
        period: describePeriod(period, nameSteps(plan)),
        operation: operation ?? 'all',
      }
      return {
        ...names,
        limits,
        ...counts,
        p50,
        p95,
        p99,
        ...(operation === undefined && findJudgedP99(facts, period)),
      }
    })
  })
}

/** Returns the result of a period under its tightest p99 limit for all requests. */
function findJudgedP99(
  facts: Facts,
  period: Timeline['periods'][number],
): Pick<LatencyRow, 'judged'> {
  const [tightest] = facts.plan.objectives
    .filter((each) => each.kind === 'latency')
    .filter((each) => each.percentile === 99 && !each.operation && !each.isInformational)
    .filter((each) => isEnforcedIn(each, period))
    .toSorted((a, b) => a.withinMs - b.withinMs)
  const measured = tightest && measurePeriod(tightest, facts, period)
  const { from, to } = period
  return measured ? { judged: { from, to, measured, limitMs: tightest.withinMs } } : {}
}

/** A threshold keeps its name, which has the tags of the requests that it counts. */
function describeLimit(objective: ObjectiveOf<'latency' | 'errors'>): string {
  if (objective.threshold) return objective.id
  const measure = objective.kind === 'latency' ? `p${objective.percentile}` : 'errors'
  return `${measure} ≤ ${describeObjective(objective).target}`
}
