import type { HostSample, Span } from '../../verdict/record/record.ts'
import { getSampledSpan, overlap, sum } from './busy-host.ts'

/**
 * Decides which seconds of a latency measurement do not count. Only the host's samples decide that,
 * with fixed thresholds: these functions never see a latency.
 */

/** On two shared cores, p99 was 37 ms with up to this much steal time, and 94 ms with more. */
const MAX_STEAL = 0.03
/** The tolerated CPU share of other programs, well above the kernel's accounting error. */
const MAX_FOREIGN = 0.1
/** Below this CPU pressure, other programs do not count as noise: the host has spare cores. */
const MIN_PRESSURE = 0.05
/** If host noise excludes more than this share of a measurement, the result is inconclusive. */
export const MAX_SET_ASIDE = 0.5
/** k6's users connect all at once, which alone makes responses late on a small host. */
export const WARM_UP_MS = 3000
/** A request that was sent this long before a disturbance may still be in flight. */
const IN_FLIGHT_MS = 50

/** A request passes several cores, so its delay may be this multiple of the stolen CPU time. */
const MAX_DELAY = 5

/** An interval of host noise, which may have added up to `delayMs` to a request. */
type Disturbance = { from: number; to: number; delayMs: number }

/** CPU pressure alone is not noise, because the cluster's own containers cause it too. */
const isDisturbed = ({ steal = 0, foreign = 0, pressure = 1 }: HostSample): boolean =>
  steal > MAX_STEAL || (foreign > MAX_FOREIGN && pressure > MIN_PRESSURE)

/**
 * Returns when the hypervisor or other programs took the CPU, as ordered spans that do not overlap.
 * Each span includes the time to work off the backlog: twice the time that was taken.
 */
export function findDisturbances(host: readonly HostSample[]): readonly Disturbance[] {
  const spans: Disturbance[] = []
  for (const sample of host.filter(isDisturbed)) {
    const { from, to } = getSampledSpan(sample)
    const takenMs = ((sample.steal ?? 0) + (sample.foreign ?? 0)) * (to - from)
    const span = { from: from - IN_FLIGHT_MS, to: to + 2 * takenMs, delayMs: MAX_DELAY * takenMs }
    const last = spans.at(-1)
    if (last === undefined || span.from > last.to) spans.push(span)
    else {
      last.to = Math.max(last.to, span.to)
      last.delayMs = Math.max(last.delayMs, span.delayMs)
    }
  }
  return spans
}

/** Returns how many milliseconds of a span are excluded because of host noise. */
export const measureSetAside = (host: readonly HostSample[], span: Span): number =>
  sum(findDisturbances(host).map((disturbance) => overlap(disturbance, span)))

/** Whether a measurement can stop: it has `wantedMs` without noise, or its maximum length. */
export function isLongEnough(host: readonly HostSample[], span: Span, wantedMs: number): boolean {
  const lengthMs = span.to - span.from
  return (
    lengthMs - measureSetAside(host, span) >= wantedMs || lengthMs >= computeMaxLoadMs(wantedMs)
  )
}

/** Returns the maximum length of a measurement that needs `wantedMs` of undisturbed time. */
export const computeMaxLoadMs = (wantedMs: number): number => wantedMs / (1 - MAX_SET_ASIDE)
