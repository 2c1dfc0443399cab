/** Turns the probes of a watch into a series of calls. */

import {
  findOutages,
  findPauses,
  hasFailedCalls,
  type SeenOutage,
  toLaneOutage,
} from '../../verdict/availability/outages.ts'
import type { Call, Schedule } from '../../verdict/availability/series.ts'
import type { Operation, Span } from '../../verdict/record/record.ts'
import type { LaneOutage } from '../../verdict/record/verdict.ts'

/** An outage of a watch, with its failed requests. A hole has none. */
export type WatchOutage = SeenOutage & { readonly failed: readonly Operation[] }

export type WatchProbes = {
  readonly watched: Span
  readonly outages: readonly WatchOutage[]
  readonly pauses: readonly Span[]
}

export const scheduleProbes = (perSecond: number): Schedule => ({
  findIntervalMs: () => 1000 / perSecond,
})

/**
 * Returns the call of a request that has decided its probe: any failure, or a successful write. A
 * conflict shows only a stale read. A request has no end if the watch was killed during it.
 */
export function toCall({ f, outcome, status, call, end }: Operation): Call | undefined {
  if (f === 'health' || end === undefined || outcome === 'conflict') return undefined
  const isServed = outcome === 'ok'
  if (isServed && f !== 'write') return undefined
  return { from: call, to: end, isServed, isError: status !== undefined }
}

/** Finds the outages of a watch and its pauses. A slow host can only lengthen them. */
export function findWatchProbes(history: readonly Operation[], perSecond: number): WatchProbes {
  const calls = history.flatMap((request) => toCall(request) ?? [])
  const [first, last] = [history.find(({ f }) => f !== 'health'), history.at(-1)]
  if (first === undefined || last === undefined) {
    return { watched: { from: 0, to: 0 }, outages: [], pauses: [] }
  }
  const watched = { from: first.call, to: last.call }
  const series = { ...scheduleProbes(perSecond), calls, watched }
  const failed = history.filter((request) => toCall(request)?.isServed === false)
  let next = 0
  const outages = findOutages(series).map((outage) => {
    const start = next
    while ((failed[next]?.call ?? Infinity) <= (outage.lastBad ?? -Infinity)) next++
    return { ...outage, failed: failed.slice(start, next) }
  })
  return { watched, outages, pauses: findPauses(series) }
}

/** Whether a request hit a refused token or a rate limit. Neither is downtime of the cluster. */
export const isRejected = ({ status }: Operation): boolean => status === 403 || status === 429

/** Lists the outages for the timeline. A probe whose read fails sends no write. */
export const listLaneOutages = ({ outages }: WatchProbes): readonly LaneOutage[] =>
  outages.filter(hasFailedCalls).flatMap(({ failed, ...outage }) => {
    if (failed.every(isRejected)) return []
    const ofReads = failed.some(({ f }) => f === 'read') ? [toLaneOutage('read', outage)] : []
    return [toLaneOutage('write', outage), ...ofReads]
  })
