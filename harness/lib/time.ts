import parseDuration from 'parse-duration'
import { WrongInput } from './wrong-input.ts'

// Durations are plain numbers of milliseconds.

/** Converts seconds to milliseconds. */
export const seconds = (count: number): number => count * 1000

/** Converts minutes to milliseconds. */
export const minutes = (count: number): number => count * 60_000

/** Converts hours to milliseconds. */
export const hours = (count: number): number => count * 3_600_000

/** Formats a duration: `340 ms`, `2.24 s`, `19.7 s`, `4 min 20 s`, `3 h 5 min`, `2 days 23 h`. */
export function formatMs(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`
  if (ms < 60_000) return `${Number((ms / 1000).toFixed(ms < 10_000 ? 2 : 1))} s`
  const rounded = seconds(Math.round(ms / 1000))
  if (rounded < hours(1)) return formatInTwoUnits(rounded, 'min', 's')
  if (rounded < hours(48)) return formatInTwoUnits(rounded, 'h', 'min')
  return formatInTwoUnits(rounded, 'days', 'h')
}

const UNIT_MS = { s: seconds(1), min: minutes(1), h: hours(1), days: hours(24) }
type Unit = keyof typeof UNIT_MS

function formatInTwoUnits(ms: number, large: Unit, small: Unit): string {
  const whole = `${Math.floor(ms / UNIT_MS[large])} ${large}`
  const rest = Math.floor((ms % UNIT_MS[large]) / UNIT_MS[small])
  return rest > 0 ? `${whole} ${rest} ${small}` : whole
}

/** Formats a range of durations: `2.64–2.93 s`, `58 s – 1 min 2 s`. */
export function formatInterval(lowMs: number, highMs: number): string {
  const [low, high] = [formatMs(lowMs), formatMs(highMs)]
  if (low === high) return high
  if (highMs < 1000) return `${Math.round(lowMs)}–${high}`
  if (highMs >= 60_000) return `${low} – ${high}`
  return `${Number((lowMs / 1000).toFixed(highMs < 10_000 ? 2 : 1))}–${high}`
}

/** Formats a date in British English and UTC. */
export const formatDate = (date: string | Date, style: Intl.DateTimeFormatOptions): string =>
  new Intl.DateTimeFormat('en-GB', { ...style, timeZone: 'UTC' }).format(new Date(date))

/** A duration as in the project file, such as `500ms`, `20s`, `10min` or `1h30m`. */
export type Duration = string

/** One or more numbers with units. The library alone would also accept `5`, `-5s` and `x5s`. */
export const DURATION = /^(\d+(\.\d+)? ?(ms|s|min|m|h|d) ?)+$/

/**
 * Parses a duration such as `500ms`, `1.5m`, `10min`, `1h30m` or `90d` into milliseconds.
 * @throws {WrongInput} for any other text, and for a duration of zero
 */
export function parseMs(text: string): number {
  const ms = DURATION.test(String(text).trim()) && parseDuration(text)
  if (!ms)
    throw new WrongInput(
      `${JSON.stringify(text)} is not a positive duration such as 500ms, 5s or 1h30m`,
    )
  return ms
}

/**
 * The clock of one run: milliseconds since its start. It is monotonic and the same in all
 * processes of a host that are given the same `origin`.
 */
export class Clock {
  readonly origin: string
  readonly #originNs: bigint

  constructor(origin: string = String(process.hrtime.bigint())) {
    this.origin = origin
    this.#originNs = BigInt(origin)
  }

  /** Returns the milliseconds since the origin, with microsecond precision. */
  now(): number {
    return Number((process.hrtime.bigint() - this.#originNs) / 1000n) / 1000
  }
}

/** Converts milliseconds since 1970 to whole days since 1970. */
export const toDay = (time: number): number => Math.floor(time / hours(24))
