import { minutes, seconds } from '../../lib/time.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { LoadLine, Span } from '../../verdict/record/record.ts'
import { countNeeded, isCounted } from '../judge/latency.ts'

/** How long a measurement waits for enough requests, and for the first one of a kind. */
export const MAX_SAMPLING_MS = minutes(5)
const FIRST_REQUEST_MS = seconds(30)

/**
 * Returns how long k6 must measure until each enforced load objective has its requests and 10 %
 * more, at the rates that it has had in `span`.
 */
export function estimateSamplingMs(
  objectives: readonly Objective[],
  lines: readonly LoadLine[],
  { from, to }: Span,
): number {
  const sent = lines.filter((line) => 'ms' in line).filter(({ at }) => at >= from && at < to)
  const times = objectives
    .filter((each) => each.kind === 'latency' || each.kind === 'errors')
    .filter(({ isInformational }) => !isInformational)
    .map((objective) => {
      const { length } = sent.filter((sample) => isCounted(objective, sample))
      if (length === 0) return FIRST_REQUEST_MS
      return Math.round((1.1 * countNeeded(objective) * (to - from)) / length)
    })
  return Math.min(MAX_SAMPLING_MS, Math.max(0, ...times))
}
