import { WrongInput } from './wrong-input.ts'

// Durations are plain numbers of milliseconds.

/**
 * Converts seconds to milliseconds.
 * @example lastsMs: seconds(20)
 */
export const seconds = (count: number): number => count * 1000

/**
 * Converts minutes to milliseconds.
 * @example deadlineMs: minutes(10)
 */
export const minutes = (count: number): number => count * 60_000

/**
 * Converts hours to milliseconds.
 * @example const dayMs = hours(24)
 */
export const hours = (count: number): number => count * 3_600_000

/** `340 ms`, `2.24 s`, `19.7 s`, `4 min 20 s`, `3 h 5 min`, `12 days`. */
export function formatMs(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`
  if (ms < 60_000) return `${Number((ms / 1000).toFixed(ms < 10_000 ? 2 : 1))} s`
  if (ms >= hours(48)) return `${Math.floor(ms / hours(24))} days`
  const wholeSeconds = Math.round(ms / 1000)
  const [big, small, names] =
    wholeSeconds < 3600
      ? [Math.floor(wholeSeconds / 60), wholeSeconds % 60, ['min', 's']]
      : [Math.floor(wholeSeconds / 3600), Math.floor((wholeSeconds % 3600) / 60), ['h', 'min']]
  return small === 0 ? `${big} ${names[0]}` : `${big} ${names[0]} ${small} ${names[1]}`
}

/** `2.64–2.93 s`, `58 s – 1 min 2 s`. */
export function formatInterval(lowMs: number, highMs: number): string {
  const [low, high] = [formatMs(lowMs), formatMs(highMs)]
  if (low === high) return high
  if (highMs < 1000) return `${Math.round(lowMs)}–${high}`
  if (highMs >= 60_000) return `${low} – ${high}`
  return `${Number((lowMs / 1000).toFixed(highMs < 10_000 ? 2 : 1))}–${high}`
}

const UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}

/** A number and its unit. */
export const DURATION = /^(\d+(?:\.\d+)?) ?(ms|s|min|m|h|d)$/

/** Reads `500ms`, `5s`, `1.5m`, `10min`, `1h`, `90d`. @throws {WrongInput} for anything else. */
export function parseMs(text: string): number {
  const [, count, unit = ''] = DURATION.exec(text.trim()) ?? []
  const ms = Number(count) * (UNITS[unit] ?? Number.NaN)
  if (!(ms > 0)) throw new WrongInput(`"${text}" is not a time such as 500ms, 5s, 10min or 1h`)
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

  /** Milliseconds with three decimals. */
  now(): number {
    return Number((process.hrtime.bigint() - this.#originNs) / 1000n) / 1000
  }
}
