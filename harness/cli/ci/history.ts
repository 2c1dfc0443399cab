/** What a CI system remembers of the default branch, and which nights it should remember. */

import { Cron } from 'croner'
import { z } from 'zod'
import type { Collection, Expected } from '../../evidence/collection.ts'
import { say } from '../../lib/say.ts'
import { hours } from '../../lib/time.ts'
import type { Api } from './api.ts'

/** A time of an API, in the form that sorts as text. */
export const Time = z.iso.datetime({ offset: true }).transform((at) => new Date(at).toISOString())

export type Artifact = {
  /** The name of its folder. Any workflow can upload under any name, so it has the ID. */
  readonly folder: string
  readonly at: string
  readonly path: string
  readonly isExpired: boolean
}

/** A job that should have left a run. */
export type Job = Omit<Expected, 'folder' | 'problem'> & {
  readonly artifact: Artifact | undefined
  readonly isRunning: boolean
}

/** The schedule that applies if the repository states none that can be read. */
export const EACH_NIGHT = '17 3 * * *'

/** A schedule as the repository states it. Nothing that is removed from the CI system changes it. */
type Schedule = {
  readonly cron: string
  readonly timezone: string
  /** No night is expected before this time. */
  readonly since: string
}

export type History = {
  readonly jobs: readonly Job[]
  readonly schedules: readonly Schedule[]
  /** The artifacts that anyone may have uploaded, each with its origin. */
  readonly foreign: readonly (Artifact & { readonly origin: string })[]
  /** The jobs that have stored the runs of earlier months, the newest first. */
  readonly bundles: readonly Job[]
  /** The runs of each workflow, of any branch, from oldest to newest. GitHub numbers them. */
  readonly numbered: Readonly<Record<string, readonly Numbered[]>>
}

/** `conclusion` is set for a scheduled run that has started no job. */
type Numbered = { readonly number: number; readonly at: string; readonly conclusion?: string }

export type Service = {
  readonly locate: (repository: string) => string
  readonly tokenVariable: string
  readonly readHistory: (api: Api, branch: string, since: string) => Promise<History>
}

/** A scheduled run may start this much later, or earlier if its schedule was edited since. */
export const LEEWAY_MS = hours(12)

/**
 * Lists the scheduled nights that have no job, and the runs that were deleted.
 * @param known what earlier collections have found. They have seen more, so their time is left out.
 * @param period the time to cover
 */
export function listVanished(
  { jobs, schedules, numbered }: History,
  known: Collection,
  period: Pick<Collection, 'since' | 'until'>,
): readonly Expected[] {
  const isNear = (a: string, b: string) => {
    const lateMs = Date.parse(a) - Date.parse(b)
    return lateMs >= -LEEWAY_MS && lateMs < LEEWAY_MS
  }
  const nights = [...jobs, ...known.expected].filter(({ isNight }) => isNight)
  const runs = Object.values(numbered).flat()
  const missing = listNights(schedules, period)
    .filter((at) => at < known.since || at >= known.until)
    .filter((at) => !nights.some((night) => isNear(night.at, at)))
    .map((at): Expected => {
      const { conclusion } = runs.find((run) => run.conclusion && isNear(run.at, at)) ?? {}
      const problem = conclusion
        ? 'the run of this night has started no drill'
        : 'this night has no run; it was never started, was deleted, or has expired'
      return { id: `night-${at.slice(0, 10)}`, at, isNight: true, conclusion, problem }
    })
  const deleted = Object.entries(numbered).flatMap(([workflow, listed]) => {
    const last = known.lastNumbers[workflow]
    const start = last === undefined ? [] : [{ number: last, at: known.until }]
    const all = [...start, ...listed.filter(({ number }) => last === undefined || number > last)]
    return all.slice(1).flatMap((next, i) => {
      const before = all[i] as Numbered
      if (next.at < period.since) return []
      return Array.from({ length: next.number - before.number - 1 }, (_, n): Expected => {
        // Most such runs are one of the missing nights.
        const index = missing.findIndex(
          ({ at, conclusion }) => !conclusion && at >= before.at && at < next.at,
        )
        const [night] = index < 0 ? [] : missing.splice(index, 1)
        const number = before.number + 1 + n
        const problem = `the run #${number} of ${workflow} was deleted, or has expired`
        const id = `${workflow.replace(/\.ya?ml$/, '')}-run-${number}`
        return { id, at: night?.at ?? before.at, isNight: night !== undefined, problem }
      })
    })
  })
  return [...missing, ...deleted]
}

/** Lists the first time of each day at which a schedule starts. */
function listNights(
  schedules: readonly Schedule[],
  { since, until }: Pick<Collection, 'since' | 'until'>,
): readonly string[] {
  const times = schedules.flatMap((schedule) => {
    const cron = parseCron(schedule)
    const found: string[] = []
    let after = Math.max(Date.parse(since), Date.parse(schedule.since)) - 1
    for (;;) {
      const at = cron?.nextRun(new Date(after))?.toISOString()
      if (at === undefined || at >= until) return found
      found.push(at)
      after = Date.parse(at.slice(0, 10)) + hours(24) - 1
    }
  })
  return [...Map.groupBy(times.sort(), (at) => at.slice(0, 10)).values()].flatMap(
    ([at]) => at ?? [],
  )
}

/** GitLab also accepts forms of its own. */
function parseCron({ cron, timezone }: Schedule): Cron | undefined {
  for (const [pattern, zone] of [
    [cron, timezone],
    [cron, 'UTC'],
    [EACH_NIGHT, 'UTC'],
  ] as const) {
    try {
      const parsed = new Cron(pattern, { timezone: zone })
      parsed.nextRun()
      if (pattern !== cron) say(`the schedule "${cron}" is not understood, so it counts as daily`)
      return parsed
    } catch {
      // The next form is tried.
    }
  }
  return undefined
}
