import { findMax, findMin } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import type { Operation, Span } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { type DataLoss, splitAtLosses } from './timeline.ts'

/**
 * OpenBao's standbys, including a former leader, serve reads from their own replica. OpenBao
 * promises eventual consistency for them: any earlier state, without a limit for its age
 * (openbao.org/docs/next/concepts/consistency). The leader's responses and all writes stay strict.
 */

/** Whether a standby may have served an operation from its own replica. */
export type MayLag = (operation: Operation) => boolean

export type StaleReads = { readonly count: number; readonly maxAgeMs: number }

/**
 * How long Kubernetes may route new connections to a former leader. The pod updates its own label,
 * retrying every 5 s, and then the endpoints and kube-proxy follow.
 */
const STALE_ROUTE_MS = 15_000

/** Infers `MayLag` from each request's recipient and time, because responses name no node. */
export function inferMayLag({ plan, history }: DrillRecord, timeline: Timeline): MayLag {
  if (plan.standbyReads === undefined) return () => false
  const { reachableMs = Number.POSITIVE_INFINITY, always } = plan.standbyReads
  const atStandby = [
    ...listStepDownSpans(history, reachableMs),
    // Only a load balancer with its own health checks routes to standbys while it starts.
    ...(Number.isFinite(reachableMs) ? listBalancerStartSpans(timeline, reachableMs) : []),
    // A leader that restarts can be a standby before slow health checks have removed it.
    ...(always ? timeline.leaders.map(({ to }) => ({ from: to, to: to + reachableMs })) : []),
  ]
  const ofNewConnections = Number.isFinite(reachableMs)
    ? atStandby
    : listStepDownSpans(history, STALE_ROUTE_MS)
  return ({ lane, via, call, end = call }) => {
    if (lane === 'read-back') return false
    if (via !== 'balancer') {
      return !timeline.leaders.some(
        ({ node, from, to }) => node === via && from <= call && end <= to,
      )
    }
    if (always === 'all' || (always === 'open' && lane !== 'fresh')) return true
    const spans = lane === 'fresh' ? ofNewConnections : atStandby
    return spans.some(({ from, to }) => from <= end && call <= to)
  }
}

/**
 * Lists the intervals in which the load balancer may still route to a leader that stepped down. A
 * dead, frozen or sealed leader serves nothing, so it has no such interval.
 */
function listStepDownSpans(history: readonly Operation[], reachableMs: number): readonly Span[] {
  const probes = history.filter(({ lane }) => lane === 'health')
  return [...Map.groupBy(probes, ({ key }) => key).values()].flatMap((ofNode) => {
    // A probe that timed out says nothing about the node's role.
    const known = ofNode.filter(({ outcome }) => outcome !== 'unknown')
    return known.flatMap((last, i) => {
      const first = known[i + 1]
      if (last.value !== 'leader' || first?.value !== 'standby') return []
      const before = ofNode[ofNode.indexOf(first) - 1] ?? last
      const next = known.slice(i + 1).find(({ value }) => value !== 'standby')
      const to = Math.min(first.call + reachableMs, next?.end ?? Number.POSITIVE_INFINITY)
      return [{ from: before.call, to }]
    })
  })
}

/** How long a load balancer may need to start, or to find a new leader. */
const START_MS = 1000

/**
 * Lists the intervals in which a starting load balancer routes to all nodes, before its first
 * health checks. A start is inferred from an outage that ends during a step or the healing of the
 * load balancer, and that no election explains.
 */
function listBalancerStartSpans(
  { outages, steps, faults, leaders }: Timeline,
  reachableMs: number,
): readonly Span[] {
  const heals = faults.flatMap(({ kind, healed }) =>
    kind === 'balancer-killed' && healed !== undefined ? [{ from: healed, to: healed }] : [],
  )
  const acts = [...steps, ...heals]
  return outages
    .filter(({ lane, isHole }) => lane === 'write' && !isHole)
    .filter(({ to }) => acts.some((act) => act.from <= to && to <= act.to + START_MS))
    .filter(({ to }) => leaders.some((led) => led.from < to - START_MS && to <= led.to))
    .map(({ to, lastBad = to }) => ({ from: lastBad, to: to + reachableMs }))
}

/** Counts stale reads. A read's age counts from the acknowledgement of the first change it lacks. */
export function measureStaleReads(
  history: readonly Operation[],
  losses: readonly DataLoss[],
  mayLag: MayLag,
): StaleReads {
  const done = history.filter(({ f, outcome }) => f !== 'health' && outcome === 'ok')
  const secrets = splitAtLosses(done, losses).flatMap((part) => [
    ...Map.groupBy(part, ({ key }) => key).values(),
  ])
  const ages = secrets.flatMap((operations) => {
    const changes = operations.filter(({ f }) => f !== 'read')
    return operations
      .filter((each) => each.f === 'read' && mayLag(each))
      .map((read) => {
        const lacking = changes.filter((change) => lacks(read, change))
        return read.call - findMin(lacking.map(({ call, end = call }) => end))
      })
      .filter((ageMs) => ageMs > 0)
  })
  return { count: ages.length, maxAgeMs: findMax([0, ...ages]) }
}

/** Whether a read misses a change. A deleted secret keeps its version; an unknown one has none. */
function lacks({ version = 0, value }: Operation, change: Operation): boolean {
  if (change.f === 'delete') return typeof value === 'string'
  return change.f === 'write' && (change.version ?? 0) > version
}

/** Returns a text such as `3 stale reads at standbys, at most 1.2 s old`. */
export const describeStaleReads = ({ count, maxAgeMs }: StaleReads): string =>
  count === 0
    ? 'no stale read at a standby'
    : `${count} stale read${count === 1 ? '' : 's'} at standbys, at most ${formatMs(maxAgeMs)} old`
