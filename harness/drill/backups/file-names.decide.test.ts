import { expect, test } from 'vitest'
import { hours } from '../../lib/time.ts'
import { checkFileNames, planNights } from './file-names.decide.ts'

const DAY_MS = hours(24)
const SATURDAY = Date.parse('2027-01-09T15:00:00Z')

/** One run of a job, which changes the files of its location: name → backup. */
type Job = (files: Map<string, string>, backup: string, date: Date) => void

/** Expands the fields of `date` that the tests use. A run reaches that command within some seconds. */
function format(pattern: string, date: Date, run: string): string {
  const [Y, m, d, H, M] = date.toISOString().split(/\D/)
  const fields = {
    Y,
    m,
    d,
    H,
    M,
    S: run.padStart(2, '0'),
    a: date.toUTCString().slice(0, 3),
    r: run,
  }
  return pattern.replaceAll(/%(\w)/g, (_, letter: keyof typeof fields) => fields[letter] ?? '')
}

const saves =
  (...patterns: readonly string[]): Job =>
  (files, backup, date) => {
    for (const pattern of patterns) files.set(format(pattern, date, backup), backup)
  }

const rotates =
  (kept: number): Job =>
  (files, backup) => {
    for (let i = kept - 1; i > 0; i--) {
      const older = files.get(`snap.${i - 1}`)
      if (older) files.set(`snap.${i}`, older)
    }
    files.set('snap.0', backup)
  }

const deletesOthers: Job = (files, backup) => {
  files.clear()
  files.set(`${backup}.snap`, backup)
}

const ignoresCalendar: Job = (files, backup) => saves('%a.snap')(files, backup, new Date(SATURDAY))

async function judge(job: Job, retentionDays: number, everyDays = 1, nowMs = SATURDAY) {
  const files = new Map<string, string>()
  let runs = 0
  const runAt = async (atMs: number) => {
    job(files, String(++runs), new Date(atMs))
    return [...files].map(([name, backup]) => ({ name, path: name, backup }))
  }
  await runAt(nowMs)
  const schedule = { nowMs, everyMs: everyDays * DAY_MS, retentionMs: retentionDays * DAY_MS }
  const result = await checkFileNames({ ...schedule, stored: await runAt(nowMs), runAt })
  return result.type === 'check' ? `${result.outcome}: ${result.saw}` : result.type
}

test.each([
  ['latest.snap', 2, 'missed: the job overwrites latest.snap after 24 h'],
  ['%H%M%S.snap', 30, 'after 24 h'],
  ['%Y-%m.snap', 30, 'after 24 h'],
  ['%a.snap', 7, 'met'],
  ['%a.snap', 8, 'after 7 days'],
  ['%a-%H:%M:%S.snap', 30, 'after 7 days'],
  ['%a.snap latest.snap', 7, 'met'],
  ['%a.snap latest.snap', 30, 'after 7 days'],
  ['a-%H%M%S.snap b-%H%M%S.snap', 30, 'after 24 h'],
  ['%d.snap', 30, 'met'],
  ['%d.snap', 90, 'after 31 days'],
  ['%a.snap %d.snap', 90, 'after 31 days'],
  ['%m%d.snap', 365, 'met'],
  ['%m%d.snap', 730, 'after 366 days'],
  ['%r.snap latest.snap', 730, 'met'],
])('the names %s with a retention of %i days: %s', async (names, days, result) => {
  for (let day = 0; day < 62; day++) {
    const job = saves(...names.split(' '))
    expect(await judge(job, days, 1, SATURDAY + day * DAY_MS)).toContain(result)
  }
})

test.each([
  ['renames its older backups', rotates(30), 30, 1, 'not-checked'],
  ['renames more backups than it needs', rotates(30), 7, 1, 'met'],
  ['renames a week of backups', rotates(7), 7, 1, 'met'],
  ['renames too few backups', rotates(7), 30, 1, 'missed: the job keeps 7 backups'],
  ['has one name, and a retention of hours', saves('latest.snap'), 0.5, 1 / 48, 'after 30 min'],
  ['has the hour as its name, and that retention', saves('%H.snap'), 0.5, 1 / 48, 'met'],
  ['renames only one older backup', rotates(2), 30, 1, 'missed'],
  ['deletes all other backups', deletesOthers, 30, 1, 'keeps only its newest backup'],
  ['runs monthly, with the month as its name', saves('%Y-%m.snap'), 90, 30, 'met'],
  ['runs every other week, with one name', saves('latest.snap'), 30, 14, 'after 14 days'],
  ['ignores the calendar, and may be right', ignoresCalendar, 7, 1, 'doubt'],
  ['ignores the calendar, and is wrong in any case', ignoresCalendar, 30, 1, 'missed'],
  ['stores nothing', () => {}, 30, 1, 'doubt'],
])('a job that %s', async (_, job, retentionDays, everyDays, result) => {
  expect(await judge(job, retentionDays, everyDays)).toContain(result)
})

test('one backup is enough for a retention of one interval', () => {
  expect(planNights({ nowMs: SATURDAY, everyMs: DAY_MS, retentionMs: DAY_MS }).later).toEqual([])
})
