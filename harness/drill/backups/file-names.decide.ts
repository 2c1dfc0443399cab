/** Whether a backup job whose file names have no complete date overwrites a backup too early. */

import { count } from '../../lib/count.ts'
import { formatMs, hours } from '../../lib/time.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import type { ReadFile } from './read-backups.ts'

const DAY_MS = hours(24)

type Backup = Pick<ReadFile, 'name' | 'path' | 'backup'>

type Job = {
  readonly nowMs: number
  readonly everyMs: number | undefined
  readonly retentionMs: number
  /** The stored backups, after the job has run at the real time. */
  readonly stored: readonly Backup[]
  /** Runs the job as if it were this time, and returns the stored backups. */
  readonly runAt: (atMs: number) => Promise<readonly Backup[]>
}

/** A later run of the job. `afterMs` is the longest time after which the calendar repeats itself so. */
type Night = { readonly afterMs: number; readonly atMs: number }

/**
 * Lists the times at which a name may recur within the retention: on the job's next day, and after a
 * week, a month and a year.
 */
export function planNights({ nowMs, everyMs = 0, retentionMs }: Omit<Job, 'stored' | 'runAt'>) {
  const firstMs = chooseFirstNight(nowMs)
  const inDays = (days: number): Night => ({
    afterMs: days * DAY_MS,
    atMs: firstMs + days * DAY_MS,
  })
  const inMonths = (months: number, days: number): Night => {
    const date = new Date(firstMs)
    return { afterMs: days * DAY_MS, atMs: date.setUTCMonth(date.getUTCMonth() + months) }
  }
  const next = inDays(Math.max(1, Math.ceil(everyMs / DAY_MS)))
  const cycles = [inDays(7), inMonths(1, 31), inMonths(12, 366)]
  const later = [next, ...cycles.filter(({ atMs }) => atMs > next.atMs)]
  const within = later.filter(({ afterMs }) => afterMs < retentionMs)
  if (within.length > 0 || everyMs === 0 || everyMs >= retentionMs)
    return { firstMs, later: within }
  // A short retention still needs a second name. One that stays on another day and hour never changes.
  return { firstMs, later: [{ afterMs: everyMs, atMs: firstMs + hours(25) }] }
}

/** Each night begins at 02:47, as with cron. Its seconds vary, so names are compared without them. */
const START_MS = hours(2) + 47 * 60_000
const dropSeconds = (name: string): string => name.replace(/(?<=2\D?47\D?)\d\d/, '')

/** Chooses a day whose next one is in the same week and month, and that has another weekday than today. */
function chooseFirstNight(nowMs: number): number {
  for (let day = Math.floor(nowMs / DAY_MS) + 1; ; day++) {
    const date = new Date(day * DAY_MS + START_MS)
    const [weekday, ofMonth] = [date.getUTCDay(), date.getUTCDate()]
    const isMidweek = weekday >= 1 && weekday <= 4 && weekday !== new Date(nowMs).getUTCDay()
    if (isMidweek && ofMonth >= 2 && ofMonth <= 27) return date.getTime()
  }
}

const ABOUT = {
  type: 'check',
  kind: 'fact',
  id: 'file-names',
  title: 'the backups of later days',
} as const

/**
 * Runs the job on later days, until it has used each name of its first night again.
 * @returns a check, or a doubt if the job may have ignored the moved calendar
 */
export async function checkFileNames(job: Job): Promise<EventBody> {
  const { firstMs, later } = planNights(job)
  let stored = job.stored
  const runAt = async (atMs: number) => {
    const before = stored
    stored = await job.runAt(atMs)
    return stored.filter((is) => !before.some((was) => was.name === is.name && isSame(was, is)))
  }
  const ofFirst = await runAt(firstMs)
  const first = ofFirst.filter((is) => !job.stored.some((was) => isSame(was, is)))
  if (first.length === 0) return doubtFileNames('the job stored no backup on a later day')
  let unused = first
  for (const { afterMs, atMs } of later) {
    const names = (await runAt(atMs)).map(({ name }) => dropSeconds(name))
    const reused = unused.find(({ name }) => names.includes(dropSeconds(name)))
    unused = unused.filter(({ name }) => !names.includes(dropSeconds(name)))
    if (unused.length > 0) continue
    const isRenamed = stored.some(
      (is) => first.some((was) => isSame(was, is)) && !first.some(({ name }) => name === is.name),
    )
    if (isRenamed) return checkRotation(job, first, atMs)
    const { name, path } = reused ?? (first[0] as Backup)
    if (job.stored.some((each) => each.name === name) && mayNameToday(path, job)) {
      return doubtFileNames(
        `the job may ignore the moved calendar, because it kept the name ${name}`,
      )
    }
    return miss(`the job overwrites ${name} after ${formatMs(afterMs)}`, job)
  }
  // On a later day alone, a job that deletes by upload time would take each file for an old one.
  if ([job.stored, stored].every((all) => countBackups(all) === 1)) {
    return miss('the job keeps only its newest backup', job)
  }
  const saw = `the job overwrites no backup within ${formatMs(job.retentionMs)}`
  return { ...ABOUT, outcome: 'met', saw }
}

/** Each run takes seconds, so a longer rotation is not followed to its end. */
const MAX_ROTATIONS = 10

/** A job that renames its older backups keeps a number of them. Runs it until it drops `first`. */
async function checkRotation(
  job: Job,
  first: readonly Backup[],
  lastMs: number,
): Promise<EventBody> {
  for (let day = 1; day <= MAX_ROTATIONS; day++) {
    const stored = await job.runAt(lastMs + day * DAY_MS)
    if (stored.some((is) => first.some((was) => isSame(was, is)))) continue
    const kept = countBackups(stored)
    const reachMs = kept * (job.everyMs ?? DAY_MS)
    const saw = `the job keeps ${count(kept, 'backup')}, which last ${formatMs(reachMs)}`
    return reachMs < job.retentionMs ? miss(saw, job) : { ...ABOUT, outcome: 'met', saw }
  }
  const saw = `the job renames its older backups, and keeps more than ${MAX_ROTATIONS} of them`
  const isEnough = MAX_ROTATIONS * (job.everyMs ?? DAY_MS) >= job.retentionMs
  return { ...ABOUT, outcome: isEnough ? 'met' : 'not-checked', saw }
}

const countBackups = (files: readonly Backup[]): number =>
  new Set(files.map(({ backup }) => backup)).size

const miss = (what: string, { retentionMs }: Job): EventBody => ({
  ...ABOUT,
  outcome: 'missed',
  saw: `${what}, but backups.retention is ${formatMs(retentionMs)}`,
  hint: 'Keep each backup under a name with its date, such as vault-$(date +%Y%m%d-%H%M%S).snap. If your real bucket keeps the older versions of a file, set backups.versioned to true in the project file',
})

const isSame = (one: Backup, other: Backup): boolean => one.backup === other.backup

export const doubtFileNames = (why: string): EventBody => ({
  type: 'doubt',
  kind: 'doubt',
  text: `the drill could not check whether the backup job overwrites its backups: ${why}. Put the complete date into the file name`,
})

/**
 * Whether a path may have a part of today's date that would not recur within the retention. Programs
 * in Go or Java, and names that are computed from the Unix time, do not follow the moved calendar.
 */
function mayNameToday(path: string, { nowMs, retentionMs }: Job): boolean {
  const today = new Date(nowMs)
  const unixDay = Math.floor(nowMs / DAY_MS)
  const ofYear = unixDay - Date.UTC(today.getUTCFullYear()) / DAY_MS + 1
  const number = (...values: number[]) => String.raw`(?<!\d)0*(${values.join('|')})(?!\d)`
  const weekdays = number(today.getUTCDay(), today.getUTCDay() || 7, unixDay % 7)
  const parts = [
    [7, `${today.toUTCString().slice(0, 3)}|${weekdays}`],
    [31, String.raw`(?<!\d)${today.toISOString().slice(8, 10)}(?!\d)`],
    [366, String.raw`(?<!\d)${String(ofYear).padStart(3, '0')}(?!\d)`],
    [Number.POSITIVE_INFINITY, number(unixDay)],
  ] as const
  const yearAndMonth = RegExp(today.toISOString().slice(0, 7).replace('-', String.raw`\D?`))
  const rest = path.replace(yearAndMonth, '')
  return parts.some(([days, part]) => retentionMs <= days * DAY_MS && RegExp(part, 'i').test(rest))
}
