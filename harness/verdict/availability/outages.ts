/** Derives when a series of calls was not served, and when nobody looked. */

import type { Span } from '../record/record.ts'
import { CLIENT_TIMEOUT_MS } from '../record/timeout.ts'
import type { Downtime, LaneOutage, Outage } from '../record/verdict.ts'
import { type Call, findIdleStart, type Schedule, type Series } from './series.ts'

/** `lastGood` is the start of the last call that was served before the outage, or of the series. */
export type SeenOutage = Outage & { readonly lastGood: number }

/** A pause of more than this many intervals is a hole: the observer stalled or died. */
const HOLE = 3
/** A pause of this many intervals means a skipped call. It is below 2 to allow timer jitter. */
const SKIPPED = 1.9

/** Lists the outages and the holes of a series, in order. */
export function findOutages(series: Series): readonly SeenOutage[] {
  const tracker = new OutageTracker(series, series.watched.from)
  for (const call of series.calls) tracker.add(call)
  return tracker.list(series.watched.to)
}

/** Finds outages one call at a time, so that a live output need not keep the calls. */
export class OutageTracker {
  readonly #schedule: Schedule
  readonly #ended: SeenOutage[] = []
  #open: Omit<SeenOutage, 'to' | 'isOpen'> | undefined
  #lastGood: number
  #idleFrom: number | undefined

  /** @param from when the observer began */
  constructor(schedule: Schedule, from: number) {
    this.#schedule = schedule
    this.#lastGood = from
  }

  /** Adds the call that began after all earlier ones. */
  add(call: Call): void {
    const { from, to, isServed, isError = false } = call
    const open = this.#open ?? this.#findHole(this.#idleFrom ?? from, from, isServed)
    this.#idleFrom = findIdleStart(this.#schedule, call)
    if (isServed) {
      if (open !== undefined) this.#ended.push({ ...open, to, isOpen: false })
      this.#open = undefined
      this.#lastGood = from
      return
    }
    // A hole before a failure stays apart, because the service was not observed in it.
    if (open?.isHole) this.#ended.push({ ...open, to: from, isOpen: false })
    const begun = this.#open ?? { from, noticed: to, isHole: false, lastGood: this.#lastGood }
    this.#open = { ...begun, lastBad: from, hasErrors: isError || open?.hasErrors === true }
  }

  /** Lists the outages and holes of an observation that ends at `to`. */
  list(to: number): readonly SeenOutage[] {
    return this.#ended.concat(this.#findOpen(to) ?? [])
  }

  /** Returns the last item of {@link list}. */
  findLast(to: number): SeenOutage | undefined {
    return this.#findOpen(to) ?? this.#ended.at(-1)
  }

  #findOpen(to: number): SeenOutage | undefined {
    const open = this.#open ?? this.#findHole(this.#idleFrom ?? this.#lastGood, to, true)
    return open && { ...open, to, isOpen: true }
  }

  /** Between two successful calls, a hole must also be longer than clients wait for a response. */
  #findHole(from: number, to: number, isServed: boolean) {
    const intervalMs = this.#schedule.findIntervalMs(from, to)
    if (to - from <= Math.max(HOLE * intervalMs, isServed ? CLIENT_TIMEOUT_MS : 0)) return undefined
    return { from, noticed: to, isHole: true, hasErrors: false, lastGood: this.#lastGood }
  }
}

/** Lists where an observer has skipped at least one call. Each may hide an outage. */
export function findPauses(series: Series): readonly Span[] {
  const { calls, watched, findIntervalMs } = series
  const pauses: Span[] = []
  let from = calls[0]?.from ?? watched.from
  for (const call of [...calls, { from: watched.to, to: watched.to }]) {
    const to = call.from
    if (to - from >= SKIPPED * findIntervalMs(from, to)) pauses.push({ from, to })
    from = findIdleStart(series, call)
  }
  return pauses
}

/** Whether calls have failed in an outage, so that it is more than a hole. */
export const hasFailedCalls = ({ isHole }: Outage): boolean => !isHole

/** Whether an outage is one failed call, after which the observer was served again. */
export const isSingleCall = ({ from, lastBad, isOpen }: Outage): boolean =>
  lastBad === from && !isOpen

/** Converts an outage for the timeline, which has a row for each lane. */
export const toLaneOutage = (
  lane: LaneOutage['lane'],
  { lastGood: _, ...outage }: SeenOutage,
): LaneOutage => ({ lane, ...outage })

/** Reduces an outage to what a timeline shows of it. */
export const toDowntime = ({ from, to, isOpen }: Downtime): Downtime => ({ from, to, isOpen })

/** The outages of several clients that are this close together are the same outage. */
const SAME_MS = 100

/**
 * Merges the overlapping outages of several clients for display, so that one failover is one outage.
 * @param gapMs outages this close together are merged too, and get `hasGaps`
 */
export function joinOutages(outages: readonly Downtime[], gapMs = SAME_MS) {
  const all: { from: number; to: number; isOpen: boolean; hasGaps: boolean }[] = []
  for (const { from, to, isOpen } of outages.toSorted((a, b) => a.from - b.from)) {
    const last = all.at(-1)
    if (last === undefined || from > last.to + gapMs) {
      all.push({ from, to, isOpen, hasGaps: false })
    } else {
      last.hasGaps ||= from > last.to + SAME_MS
      last.to = Math.max(last.to, to)
      last.isOpen ||= isOpen
    }
  }
  return all
}
