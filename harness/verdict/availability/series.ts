/**
 * The input of the one measure of recovery. Each observer, such as the drill's clients or a watch,
 * turns its record into a series of calls. Times are milliseconds on the run's clock.
 */

import type { Span } from '../record/record.ts'

/** One request, probe or health check, from its start to its end. */
export type Call = Span & {
  readonly isServed: boolean
  /** The call got an error or a wrong value, as opposed to a timeout. */
  readonly isError?: boolean
}

/** When an observer's calls are due. */
export type Schedule = {
  /** Returns the longest planned time between two calls during a span. */
  readonly findIntervalMs: (from: number, to: number) => number
  /** Each call waits for the previous one, so the time in which a call is in flight is no pause. */
  readonly isSequential?: boolean
}

export type Series = Schedule & {
  /** The calls, in the order of their starts. */
  readonly calls: readonly Call[]
  /** The time for which the observer answers. */
  readonly watched: Span
}

/** The schedule of calls that were never due, so that no time between them is a pause. */
export const UNSCHEDULED: Schedule = { findIntervalMs: () => Number.POSITIVE_INFINITY }

/** Returns since when an observer has not looked, if this was its last call. */
export const findIdleStart = ({ isSequential }: Schedule, last: Span): number =>
  isSequential ? last.to : last.from
