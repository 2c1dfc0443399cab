import { describePeriod } from '../../verdict/judge/describe-objective.ts'
import { isEnforcedIn } from '../../verdict/record/objectives.ts'
import type { LatencyRow } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'
import { WARM_UP_MS } from './latency.ts'
import { isInside } from './periods.ts'

/** Summarizes k6's requests after its warm-up, for each period and operation. */
export function tabulateLatencies({ plan, load, timeline }: Facts): readonly LatencyRow[] {
  const warm = (load[0]?.at ?? 0) + WARM_UP_MS
  const responses = load.filter((line) => 'ms' in line).filter(({ at }) => at >= warm)
  return timeline.periods.flatMap((period) => {
    const isEnforced = plan.objectives.some(
      (each) => !each.isInformational && isEnforcedIn(each, period),
    )
    const own = responses.filter(({ at }) => isInside(period, at))
    return [...Map.groupBy(own, ({ operation }) => operation)]
      .toSorted(([a], [b]) => a.localeCompare(b))
      .map(([operation, all]) => {
        const times = all.flatMap(({ ok, ms }) => (ok ? ms : [])).sort((a, b) => a - b)
        const [p50, p95, p99] = [0.5, 0.95, 0.99].map(
          (share) => times[Math.ceil(share * times.length) - 1],
        )
        const counts = { requests: all.length, failed: all.length - times.length }
        return { period: describePeriod(period), isEnforced, operation, ...counts, p50, p95, p99 }
      })
  })
}
