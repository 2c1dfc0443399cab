/** The rule for host noise, which `docs/reference/noise.md` states. It never changes a measured number. */

import { findMax } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import type { HostSample, Span } from '../record/record.ts'
import type { Judgement } from './judgement.ts'

/** On two shared cores, p99 was 37 ms with up to this much steal time, and 94 ms with more. */
const MAX_STEAL = 0.03
/** The tolerated CPU share of other programs, well above the kernel's accounting error. */
const MAX_FOREIGN = 0.1
/** With less idle CPU time, p99 of a healthy cluster was 50 to 114 ms on two cores. */
const MIN_IDLE = 0.33
/** On a calm host, a timer is up to 20 ms late, and a synchronous disk write takes 1 ms. */
const MAX_DELAY_MS = 50

const isStolen = ({ steal = 0 }: HostSample) => steal > MAX_STEAL

/** Other programs disturb nobody while the host has spare cores, so that tasks do not wait. */
const isShared = ({ foreign = 0, pressure = 1 }: HostSample) =>
  Math.min(foreign, pressure) > MAX_FOREIGN

/** The cluster's own load can make the host busy, but never disturbs it. */
const isDisturbed = (sample: HostSample) => isStolen(sample) || isShared(sample)

const isSaturated = ({ idle }: HostSample) => idle < MIN_IDLE

const getSpan = ({ at, from = at - 1000 }: HostSample): Span => ({ from, to: at })

const overlap = (a: Span, b: Span): number =>
  Math.max(0, Math.min(a.to, b.to) - Math.max(a.from, b.from))

/**
 * Returns when the hypervisor or other programs took the CPU, as ordered spans that do not overlap.
 * Each sample is extended by the time that was taken, in which the cluster works off its backlog.
 */
export function findDisturbances(host: readonly HostSample[]): readonly Span[] {
  const spans: Span[] = []
  for (const sample of host.filter(isDisturbed)) {
    const { from, to } = getSpan(sample)
    const end = to + ((sample.steal ?? 0) + (sample.foreign ?? 0)) * (to - from)
    const last = spans.at(-1)
    if (last === undefined || from > last.to) spans.push({ from, to: end })
    else last.to = Math.max(last.to, end)
  }
  return spans
}

/** Returns how many milliseconds of a span were disturbed. */
export const measureDisturbed = (host: readonly HostSample[], span: Span): number =>
  findDisturbances(host).reduce((sum, each) => sum + overlap(each, span), 0)

/** Whether the host was busy at any time of a span, for whatever reason. */
export const wasBusy = (host: readonly HostSample[], span: Span): boolean =>
  measureDisturbed(host, span) > 0 ||
  host.some((sample) => {
    const isSlow = Math.max(sample.delayMs, sample.diskMs) > MAX_DELAY_MS
    return (isSlow || isSaturated(sample)) && overlap(getSpan(sample), span) > 0
  })

/** The share of a measurement that may be disturbed. With more, a miss is inconclusive. */
export const MAX_DISTURBED = 0.5

/** Whether most of a span was disturbed. */
export const isMostlyDisturbed = (host: readonly HostSample[], span: Span): boolean =>
  measureDisturbed(host, span) > MAX_DISTURBED * (span.to - span.from)

/** Whether others disturbed most of a span, and left the cluster no spare CPU time. */
export const wasStarved = (host: readonly HostSample[], span: Span): boolean =>
  isMostlyDisturbed(host, span) &&
  host.some((it) => (isSaturated(it) || isStolen(it)) && overlap(getSpan(it), span) > 0)

type Miss = Pick<Judgement, 'because' | 'explanation' | 'hasEnded'> & { readonly result: string }

/**
 * Applies the rule to a time that may have missed its limit. A miss on a busy host is marked, so
 * that the scenario runs again. It is inconclusive if the disturbed time is at least the excess.
 * The excess of a time that never ended is unknown, so most of that time must be disturbed too.
 * @param time when the time was measured
 * @param excessMs by how much it exceeded the limit at least
 */
export function weighMiss<Judged extends Miss>(
  judged: Judged,
  host: readonly HostSample[],
  time: Span,
  excessMs: number,
): Judged {
  if (!['missed', 'failed'].includes(judged.result) || !wasBusy(host, time)) return judged
  const disturbedMs = measureDisturbed(host, time)
  const wasMostlyDisturbed = isMostlyDisturbed(host, time)
  const isEnough = judged.hasEnded !== false || wasMostlyDisturbed
  return disturbedMs > 0 && disturbedMs >= excessMs && isEnough
    ? blameDisturbance(judged, `${formatMs(disturbedMs)} of that time`)
    : { ...judged, wasHostBusy: true, ...(wasMostlyDisturbed && { wasMostlyDisturbed }) }
}

/** Makes a miss inconclusive. @param amount a phrase such as `3 s of that time` */
export function blameDisturbance<Judged extends Miss>(judged: Judged, amount: string): Judged {
  const clause = `the hypervisor or other programs disturbed ${amount}`
  const explanation = [...(judged.explanation ?? []), clause]
  return { ...judged, result: 'inconclusive', reason: 'disturbed', explanation }
}

/** Applies the rule to a wait that ran out. */
export function weighTimeout<Judged extends Miss>(
  judged: Judged,
  host: readonly HostSample[],
  wait: Span,
): Judged {
  return weighMiss(judged, host, wait, isMostlyDisturbed(host, wait) ? 0 : Infinity)
}

/** Names each sign of a busy host. Returns `undefined` if the samples show none. */
export function describeBusyHost(samples: readonly HostSample[]): string | undefined {
  const countSeconds = (isBusy: (sample: HostSample) => boolean, what: string) => {
    const { length } = samples.filter(isBusy)
    return length > 0 && `${what} for ${formatMs(1000 * length)}`
  }
  const stallMs = findMax(samples.map(({ delayMs }) => delayMs))
  const diskMs = findMax(samples.map((sample) => sample.diskMs))
  const signs = [
    stallMs > MAX_DELAY_MS && `it stalled for up to ${formatMs(stallMs)}`,
    countSeconds(isSaturated, `under ${100 * MIN_IDLE} % of its CPUs were idle`),
    countSeconds(isShared, `other programs took over ${100 * MAX_FOREIGN} % of the CPUs`),
    countSeconds(isStolen, `the hypervisor took over ${100 * MAX_STEAL} % of the CPUs`),
    diskMs > MAX_DELAY_MS && `a disk write took up to ${formatMs(diskMs)}`,
  ].filter((sign) => sign !== false)
  return signs.length > 0 ? `The host was busy: ${signs.join('; ')}.` : undefined
}
