import { formatMs } from '../lib/time.ts'
import type { HostSample, Span } from '../record/record.ts'
import type { Outage } from '../record/verdict.ts'
import type { JudgedRecord } from './judged-record.ts'
import type { Judgement } from './judgement.ts'
import { ofType } from './timeline.ts'

/**
 * A busy host excuses slowness, and nothing else: a measured time that missed its limit by no more
 * than the host can explain during that same interval. An error, a wait that timed out and an outage
 * that did not end have no measured time, so they fail on any host.
 */

/**
 * How many milliseconds of an interval a busy host may have caused. A fixed wait inside the interval
 * would have taken as long on an idle host.
 */
export function hostDelay({ host, events }: JudgedRecord, span: Span): number {
  const waits = ofType(events, 'wait').filter(({ from, to }) => from >= span.from && to <= span.to)
  // The sample after a stall of the clients' process covers the whole stall.
  const startOf = ({ at, delayMs }: HostSample) => at - Math.max(1000, delayMs)
  const within = host.filter((sample) => sample.at > span.from && startOf(sample) < span.to)
  const delays = within.map((sample) => {
    const sampled = { from: startOf(sample), to: sample.at }
    const waitedMs = sum(waits.map((wait) => overlap(sampled, wait)))
    return Math.min(delayOfSecond(sample), Math.max(0, overlap(sampled, span) - waitedMs))
  })
  return Math.min(sum(delays), span.to - span.from)
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)

const overlap = (a: Span, b: Span): number =>
  Math.max(0, Math.min(a.to, b.to) - Math.max(a.from, b.from))

/**
 * What a second without an idle CPU may cost. That is more than enough: on two cores, beside three
 * other clusters, recovery took at most a quarter longer.
 */
export const SATURATED_MS = 500

/**
 * How many ms of this second a busy host may have cost. One write of the cluster needs the disk about
 * ten times, so none may get through while the disk is slow.
 */
export const delayOfSecond = ({ delayMs, idle, diskMs }: HostSample): number =>
  Math.max(
    delayMs > 25 ? delayMs : 0,
    idle < 0.1 ? SATURATED_MS : 0,
    diskMs > 50 ? Math.min(1000, 10 * diskMs) : 0,
  )

/** Whether the host was busy for all of an interval, so that clients could send or complete little. */
export function wasBusy(record: JudgedRecord, span: Span): boolean {
  const delayMs = hostDelay(record, span)
  return delayMs > 0 && delayMs >= (SATURATED_MS / 1000) * (span.to - span.from)
}

/** Lack of CPU has made requests time out for up to 2.6 s in a row. A longer outage is a hang. */
const STARVED_MS = 4000

/**
 * How many milliseconds of an outage a busy host may have caused. It can make all requests time out
 * for some seconds. It does not make a server respond with an error.
 */
export function outageDelay(record: JudgedRecord, outage: Outage): number {
  const lengthMs = outage.to - outage.from
  const isStarved = !outage.hasErrors && lengthMs <= STARVED_MS && wasBusy(record, outage)
  return isStarved ? lengthMs : hostDelay(record, outage)
}

/** Makes a limit that was missed by `overMs` inconclusive when the host may have cost as much. */
export function excuseSlowness(judged: Judgement, overMs: number, delayMs: number): Judgement {
  if (delayMs === 0 || overMs > delayMs) return judged
  const because = `${judged.because}, and a busy host may have caused up to ${formatMs(delayMs)} of that`
  return { ...judged, result: 'inconclusive', reason: 'busy-host', because }
}

/** Whether the host was busy for at least a quarter of the run. It never decides a result. */
export const wasOftenBusy = (host: readonly HostSample[]): boolean =>
  host.filter((second) => delayOfSecond(second) >= 250).length > host.length / 4
