import { formatMs } from '../../lib/time.ts'
import { duration, type Judgement } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { HostSample, Span } from '../../verdict/record/record.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'
import type { Outage, Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { findFirstChange } from './timeline.ts'

/**
 * Host noise widens a measured interval. The upper bound is what the clients saw, with unobserved
 * time counted as downtime. The lower bound subtracts every delay that the host may have caused. A
 * busy host can therefore never cause an objective to be met.
 */

/**
 * Returns how many milliseconds of an interval a busy host may have caused. A fixed wait inside the
 * interval would have taken as long on an idle host.
 */
export function estimateHostDelay(record: DrillRecord, span: Span): number {
  const { host, events } = record
  const waits = ofType(events, 'wait').filter(({ from, to }) => from >= span.from && to <= span.to)
  const inside = (noise: Span) =>
    Math.max(0, overlap(noise, span) - sum(waits.map((wait) => overlap(noise, wait))))
  const delays = [
    ...host.map((sample) => Math.min(estimateSampleDelay(sample), inside(getSampledSpan(sample)))),
    ...findStalls(record).map(inside),
  ]
  return Math.min(sum(delays), span.to - span.from)
}

/** Raft's leader lease lasts 500 ms, and the last heartbeat may be 100 ms old. */
const LEASE_MS = 400
/** The health checks of the load balancer time out after this long, whatever Raft's timing is. */
const HEALTH_CHECK_MS = 900
/** The duration of an election with one split vote, until the load balancer finds the leader. */
const ELECTION_MS = 6000

/**
 * Finds where the host stood still for so long that a healthy cluster may have lost its leader. Each
 * span lasts from the oldest request that was in flight until the end of an election.
 */
export function findStalls({ host, plan, history }: DrillRecord): readonly Span[] {
  const { raftMultiplier = 1 } = plan.cluster
  return host
    .filter(({ delayMs }) => delayMs >= Math.min(raftMultiplier * LEASE_MS, HEALTH_CHECK_MS))
    .map(({ at, delayMs }) => {
      const next = { from: at, to: at + raftMultiplier * 2000 }
      const mayElect = delayMs >= raftMultiplier * LEASE_MS && !hasKeptLeader(history, next)
      const afterMs = mayElect ? raftMultiplier * ELECTION_MS : CLIENT_TIMEOUT_MS
      return { from: at - delayMs - CLIENT_TIMEOUT_MS, to: at + afterMs }
    })
}

function hasKeptLeader(history: DrillRecord['history'], span: Span): boolean {
  const probes = history.filter(({ lane, call }) => lane === 'health' && isDuring([span], call))
  const nodes = [...Map.groupBy(probes, ({ key }) => key).values()]
  return nodes.some((ofNode) => ofNode.every(({ value }) => value === 'leader'))
}

/** Returns the time that a sample covers. */
export const getSampledSpan = ({ from, at, delayMs }: HostSample): Span => ({
  from: from ?? at - Math.max(1000, delayMs),
  to: at,
})

/** Whether one of the spans contains an instant. */
export const isDuring = (spans: readonly Span[], at: number): boolean =>
  spans.some(({ from, to }) => from <= at && at < to)

export const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0)

/** Returns how many milliseconds two spans have in common. */
export const overlap = (a: Span, b: Span): number =>
  Math.max(0, Math.min(a.to, b.to) - Math.max(a.from, b.from))

/**
 * The delay attributed to one second of CPU saturation. This is generous: on two cores, beside
 * three other clusters, recovery took at most 25 % longer.
 */
export const SATURATED_MS = 500
/** A host with a smaller share of idle CPU time is saturated. */
const MIN_IDLE = 0.1

/**
 * Returns how many milliseconds of a sample a busy host may have cost. One Vault write needs about
 * ten disk writes, so disk latency counts tenfold.
 */
export const estimateSampleDelay = ({ delayMs, idle, diskMs, steal = 0 }: HostSample): number =>
  Math.max(
    Math.min(1000, 2 * 1000 * steal), // all steal time may have hit the leader's core
    delayMs > 25 ? delayMs : 0,
    idle < MIN_IDLE ? SATURATED_MS : 0,
    diskMs > 50 ? Math.min(1000, 10 * diskMs) : 0,
  )

/** The share of an interval that busy samples must cover. Below 1, because samples leave gaps. */
const COVERED = 0.9

/** Whether the host was busy for all of an interval, so that clients could send or complete little. */
export function wasBusy(record: DrillRecord, span: Span): boolean {
  const delayMs = estimateHostDelay(record, span)
  return delayMs > 0 && delayMs >= COVERED * (SATURATED_MS / 1000) * (span.to - span.from)
}

/** Lack of CPU has made requests time out for up to 2.6 s in a row. A longer outage may be a hang. */
const STARVED_MS = 4000

const isBriefTimeout = ({ hasErrors, from, to }: Outage) => !hasErrors && to - from <= STARVED_MS

/**
 * Returns how many milliseconds of an outage a busy host may have caused. CPU starvation explains a
 * few seconds of timeouts, but only a stall explains error responses.
 */
export function estimateOutageDelay(record: DrillRecord, outage: Outage): number {
  const isStarved =
    isBriefTimeout(outage) && (wasBusy(record, outage) || haveClientsStalled(record, outage))
  return isStarved ? outage.to - outage.from : estimateHostDelay(record, outage)
}

/**
 * Returns the milliseconds to subtract from an outage for its best case. On an overloaded host,
 * each timeout costs a new TLS handshake, and the load balancer's health checks time out too. That
 * can go on until the load ends, and can cost the leader its lease. A hang looks similar, so this
 * may lower a bound, but must never dismiss an outage.
 */
export function estimateBestCaseDelay(
  record: DrillRecord,
  timeline: Timeline,
  outage: Outage,
): number {
  const hasHung = ofType(record.events, 'unresponsive').some(
    ({ from, at }) => overlap({ from, to: at }, outage) > 0,
  )
  const onsets = [outage, ...timeline.outages].filter((each) => {
    return !each.isHole && isDuring([each], outage.from)
  })
  const isSlow = onsets.some((each) => beganWithSlowLeader(record, each))
  const isStarved =
    (isBriefTimeout(outage) && average(record, outage, ({ idle }) => 1 - idle) > 1 - MIN_IDLE) ||
    (wasOverloaded(record, outage) && (isSlow || hasFailedUntouched(record, timeline)))
  return isStarved && !hasHung && !outage.isOpen
    ? outage.to - outage.from
    : estimateOutageDelay(record, outage)
}

/** Whether host overload caused errors even before the first fault or procedure. */
function hasFailedUntouched(record: DrillRecord, timeline: Timeline): boolean {
  const changed = findFirstChange(timeline)
  // A run that changes nothing has no baseline to compare with.
  if (changed >= timeline.watched.to) return false
  // A request that was still in flight may have failed because of the fault.
  const early = timeline.outages.filter(({ to }) => to + CLIENT_TIMEOUT_MS < changed)
  return early.some((outage) => outage.hasErrors && wasOverloaded(record, outage))
}

/** Whether tasks waited for a CPU all the time, and not only because of the cluster's own load. */
const wasOverloaded = (record: DrillRecord, span: Span): boolean =>
  average(record, span, ({ pressure = 0 }) => pressure) >= 0.9 &&
  average(record, span, ({ foreign = 0, steal = 0 }) => foreign + steal) > 0.1

/** Averages a value of the host's samples over a span. Time without a sample counts as zero. */
const average = ({ host }: DrillRecord, span: Span, read: (sample: HostSample) => number) =>
  sum(host.map((each) => read(each) * overlap(getSampledSpan(each), span))) / (span.to - span.from)

/** Whether one node stayed the leader, and no server returned an error, while an outage began. */
function beganWithSlowLeader({ history }: DrillRecord, outage: Outage): boolean {
  const onset = { from: outage.from, to: Math.min(outage.to, outage.from + 2 * CLIENT_TIMEOUT_MS) }
  const during = history.filter(({ call }) => isDuring([onset], call))
  const probes = during.filter(({ lane, call, end = call }) => {
    return lane === 'health' && end - call < HEALTH_CHECK_MS
  })
  return (
    hasKeptLeader(probes, outage) &&
    !during.some(({ lane, status = 0 }) => lane === outage.lane && status >= 400)
  )
}

/** Requests also time out while the clients' own process stands still. */
function haveClientsStalled({ history }: DrillRecord, { from, to }: Span): boolean {
  const calls = history.filter(({ call }) => call >= from && call <= to).map(({ call }) => call)
  return calls.some((call, i) => call - (calls[i - 1] ?? call) > CLIENT_TIMEOUT_MS / 2)
}

/** Turns a missed time limit into inconclusive if a busy host may explain the excess, `overMs`. */
export function applyBestCase(judged: Judgement, overMs: number, delayMs: number): Judgement {
  if (delayMs === 0 || overMs > delayMs) return judged
  const { value = 0, low = value } = judged
  return {
    ...judged,
    ...duration(value, Math.max(0, low - delayMs)),
    result: 'inconclusive',
    reason: 'busy-host',
    because: `${judged.because}, and a busy host may have caused up to ${formatMs(delayMs)} of that`,
  }
}

/** Whether the host was busy for at least a quarter of the run. It never decides a result. */
export const wasOftenBusy = (host: readonly HostSample[]): boolean =>
  host.filter((second) => estimateSampleDelay(second) >= 250).length > host.length / 4
