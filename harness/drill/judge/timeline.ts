import { findMin } from '../../lib/extremes.ts'
import { findOutages, findPauses, toLaneOutage } from '../../verdict/availability/outages.ts'
import {
  buildTimeline,
  listServiceRequests,
  SERVICE_LANES,
  type ServiceLane,
  type ServiceRequest,
} from '../../verdict/judge/timeline.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, EventOf, Operation, Span } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'

/** Derives the timeline of a drill, with the outages of its clients. */
export function buildDrillTimeline(record: DrillRecord): Timeline {
  const { history } = record
  const written = new Map<string, Operation['value']>()
  for (const { lane, key, value } of history) if (lane === 'write') written.set(key, value)
  // The read lanes ask for acknowledged writes, so a stale read does not count as service.
  const requests = listServiceRequests(history, ({ key, value }) => value === written.get(key))
  const timeline = buildTimeline(record, requests)
  const outages = listLanes(record, requests, timeline)
    .flatMap(({ lane, series }) => findOutages(series).map((each) => toLaneOutage(lane, each)))
    .sort((a, b) => a.from - b.from)
  return { ...timeline, outages }
}

/** Turns the requests of each lane that the plan has into a series. */
function listLanes(
  record: DrillRecord,
  requests: readonly ServiceRequest[],
  { watched }: Timeline,
) {
  return SERVICE_LANES.filter((lane) => record.plan.clients[lane] > 0).map((lane) => {
    const rates = listRates(record, lane)
    const findIntervalMs = (from: number, to: number) => {
      const during = rates.filter((each) => each.from <= to && each.to > from)
      return 1000 / findMin(during.map(({ perSecond }) => perSecond))
    }
    const calls = requests.filter((request) => request.lane === lane)
    return { lane, series: { calls, watched, findIntervalMs } }
  })
}

/** Lists the rates of a lane in requests per second, each with the time in which it applied. */
export function listRates({ plan, events }: DrillRecord, lane: ServiceLane | 'register') {
  const changes = [{ at: 0, ...plan.clients }, ...ofType(events, 'client-rates')]
  return changes.map((change, i) => {
    return { from: change.at, to: changes[i + 1]?.at ?? Infinity, perSecond: change[lane] }
  })
}

/** An interval in which a lane sent no request, so that it is unknown whether clients were served. */
export type BlindSpot = Span & { readonly lane: ServiceLane }

/** Finds where a lane skipped at least one request of its schedule. */
export const findBlindSpots = (record: DrillRecord, timeline: Timeline): readonly BlindSpot[] =>
  listLanes(record, listServiceRequests(record.history), timeline).flatMap(({ lane, series }) =>
    findPauses(series).map((pause) => ({ lane, ...pause })),
  )

/** Returns the time of the first fault, step or planned restart. */
export const findFirstChange = (timeline: Timeline): number =>
  Math.min(timeline.faults[0]?.issued ?? timeline.watched.to, findFirstAction(timeline))

/** Returns the time of the first step or planned restart. */
export const findFirstAction = ({ steps, restarts, watched }: Timeline): number =>
  Math.min(steps[0]?.from ?? watched.to, restarts[0]?.from ?? watched.to)

/** Lists restores by start time. A restore found only in a server log is recorded out of order. */
export const listRecordedRestores = (events: readonly Event[]): readonly EventOf<'restore'>[] =>
  ofType(events, 'restore').sort((a, b) => a.from - b.from)

/** An interval in which the data may be rolled back. */
export type DataLoss = Span & {
  /** The SHA-256 of the restored backup. Unset if the loss was caused by lost disks. */
  readonly sha256?: string
  /** A backup was restored. Losing all disks implies a restore, even if none was recorded. */
  readonly needsBackup: boolean
}

/**
 * Lists the intervals in which data may be rolled back, the earliest first. That happens in a
 * restore, or when a majority of nodes lose their disks, because the rest may lack recent writes.
 */
export function findDataLosses(
  { events, history }: DrillRecord,
  { faults }: Timeline,
  recoveries: readonly Span[],
): readonly DataLoss[] {
  const restores = listRecordedRestores(events)
  if (restores.length > 0) return restores.map((each) => ({ ...each, needsBackup: true }))
  const nodes = ofType(events, 'cluster').at(-1)?.nodes ?? []
  const destroying = faults.filter(({ affects }) => affects.includes('disks'))
  const isBack = (node: string, from: number, to: number) =>
    history.some(({ lane, key, value, call }) => {
      const isThere = lane === 'health' && key === node && call > from && call < to
      return isThere && (value === 'leader' || value === 'standby')
    })
  const losses: DataLoss[] = []
  for (const { issued, effective } of destroying) {
    const gone = nodes.filter((node) =>
      destroying.some((each) => {
        const isHit = each.nodes.includes(node) && each.issued <= issued
        return isHit && !isBack(node, each.effective, issued)
      }),
    )
    const isNew = losses.every(({ to }) => issued > to)
    if (!isNew || gone.length <= nodes.length / 2) continue
    const outage = recoveries.find(({ from, to }) => from <= effective && to > effective)
    const needsBackup = gone.length === nodes.length
    losses.push({ from: issued, to: outage?.to ?? effective, needsBackup })
  }
  return losses
}

/** Splits operations at each data loss, because consistency cannot hold across a rollback. */
export const splitAtLosses = (operations: readonly Operation[], losses: readonly DataLoss[]) =>
  [Number.NEGATIVE_INFINITY, ...losses.map(({ to }) => to)].map((start, i) => {
    const stop = losses[i]?.from ?? Number.POSITIVE_INFINITY
    return operations.filter(({ call, end = call }) => call > start && end < stop)
  })
