import { hours } from '../../lib/time.ts'
import type { Objective } from '../../verdict/record/objectives.ts'

const DAY_MS = hours(24)

/** An older backup. It counts as `ageMs` older than the newest, and is stored at each age of `copiesMs`. */
type Generation = { readonly ageMs: number; readonly copiesMs: readonly number[] }

/**
 * Plans the older backups of a sandbox, the oldest first. The oldest one is older than each RPO. The
 * previous backup is added only if it can meet an RPO, because each generation takes seconds.
 * @param statedMs the interval of the backups, for a scenario without an RPO
 */
export function planHistory(objectives: readonly Objective[], nowMs: number, statedMs?: number) {
  const rpos = objectives.filter((each) => each.kind === 'rpo')
  const rpoMs = Math.max(0, ...rpos.map(({ withinMs }) => withinMs).filter(Number.isFinite))
  const everyMs = rpos[0]?.backupEveryMs ?? statedMs ?? Math.max(rpoMs, DAY_MS)
  const ageMs = (Math.floor(rpoMs / everyMs) + 1) * everyMs
  // A name without a time needs another day. New Year's Eve exposes names that do not sort by date.
  const newYear = Date.UTC(new Date(nowMs - ageMs - DAY_MS).getUTCFullYear())
  const copiesMs = [nowMs - newYear + DAY_MS / 2, ageMs + DAY_MS, ageMs]
  const generations: Generation[] = [{ ageMs, copiesMs }]
  if (2 * everyMs < rpoMs) generations.push({ ageMs: everyMs, copiesMs: [everyMs] })
  return { everyMs, generations }
}

/**
 * Returns further ages for a job that deletes old backups, the oldest first. They span a day, so that
 * each hour occurs in a name, and the retention. There are at most 34, and each is a multiple of the
 * interval, because a job may keep a number of backups.
 */
export function planLongHistory(everyMs: number, retentionMs = 0): readonly number[] {
  const ofDay = Array.from({ length: 24 }, (_, hour) => hours(hour + 1))
  const shares = [0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1.2]
  const ages = [...ofDay, ...shares.map((share) => share * retentionMs)]
  const rounded = ages.map((ageMs) => Math.floor(ageMs / everyMs) * everyMs).filter(Boolean)
  return [...new Set(rounded)].sort((a, b) => b - a)
}

/** The recognized orders of a date's fields, in the letters of strftime. */
const DATE_ORDERS = ['Ymd', 'dmY', 'mdY', 'Ybd', 'dbY', 'bdY', 'ymd', 'dmy', 'mdy']
const TIME = String.raw`(?:\D?(?<H>[01]\d|2[0-3])(?:\D?(?<M>[0-5]\d)(?:\D?(?<S>[0-5]\d)\d*)?)?)?`
/** Unix time in seconds, optionally followed by milliseconds, microseconds or nanoseconds. */
const UNIX_TIME = /(?<!\d)\d{10}(?=(\d{3}){0,3}(?!\d))/g

/** Moves the current dates and times in a file's name or text back by `ageMs`, in their format. */
export function backdate(text: string, nowMs: number, ageMs: number): string {
  const moved = text.replace(UNIX_TIME, (digits) => {
    const ms = Number(digits) * 1000
    return Math.abs(ms - nowMs) < DAY_MS ? String(Math.floor((ms - ageMs) / 1000)) : digits
  })
  for (const order of DATE_ORDERS) {
    // The job may use another time zone, or run across midnight.
    for (const dayMs of [nowMs, nowMs - DAY_MS, nowMs + DAY_MS]) {
      const today = splitTime(dayMs)
      const date = [...order].map((field) => `(?<${field}>${today[field]})`).join('\\D{0,7}')
      // A date that follows a date, as in a folder and its file, is not a time.
      const again = `(?=\\D${date.replaceAll(/<\w>/g, ':')})`
      const found = [...moved.matchAll(RegExp(`(?<!\\d)${date}(?:${again}|${TIME})(?!\\d)`, 'dg'))]
      if (found.length > 0) return found.reduce((all, each) => move(all, each, dayMs, ageMs), moved)
    }
  }
  return moved
}

/** Whether a file's name or text has the complete current date. */
export const hasDate = (text: string, nowMs: number): boolean =>
  backdate(text, nowMs, DAY_MS) !== text

function move(text: string, { groups, indices }: RegExpExecArray, dayMs: number, ageMs: number) {
  const read = (field: string) => Number(groups?.[field] ?? splitTime(dayMs)[field])
  const earlier = splitTime(new Date(dayMs).setUTCHours(read('H'), read('M'), read('S')) - ageMs)
  return Object.entries(indices?.groups ?? {}).reduce(
    (all, [field, at]) => (at ? all.slice(0, at[0]) + earlier[field] + all.slice(at[1]) : all),
    text,
  )
}

function splitTime(ms: number): Readonly<Record<string, string | undefined>> {
  const [Y, m, d, H, M, S] = new Date(ms).toISOString().split(/\D/)
  return { Y, y: Y?.slice(2), m, b: new Date(ms).toUTCString().split(' ')[2], d, H, M, S }
}
