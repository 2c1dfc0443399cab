/**
 * Judges what `evidence collect` could not get. Each gap may hide a failure, even if the CI system
 * calls its job a success: a flaky pass, or a time above today's limit, also ends with 0.
 */

import { basename } from 'node:path'
import { count } from '../lib/count.ts'
import { hours } from '../lib/time.ts'
import { ACTION_FILE } from '../project/file-names.ts'
import { BUNDLE_JOB, type Collection, type Expected } from './collection.ts'
import { countsAsEvidence } from './drills.ts'
import { type Entry, findEntry } from './entries.ts'
import { formatDay, type Period } from './period.ts'
import { buildRow, type Row } from './row.ts'
import type { VerifiedRun } from './verify.ts'

export type Gap = Expected & {
  readonly day: string
  readonly entry: Entry | undefined
  /** Whether the gap has no entry, or the gap's job has failed and has not passed since. */
  readonly isOpen: boolean
}

/** Each job of the generated workflow runs at least once a week. */
const REMOVED_AFTER_MS = hours(24 * 31)

/** Lists the gaps of the period, and the earlier ones that are open, from oldest to newest. */
export function listGaps(
  collections: readonly Collection[],
  entries: readonly Entry[],
  drills: readonly VerifiedRun[],
  { since, until }: Period,
): readonly Gap[] {
  const all = collections.flatMap(({ expected }) => expected)
  const passes = drills.filter((each) => countsAsEvidence(each) && each.run.file.exitCode === 0)
  const hasPassedSince = ({ at, job }: Expected) => {
    const later = all.filter((each) => each.job === job && each.at > at)
    const isOfJob = ({ run }: VerifiedRun) =>
      later.some(({ folder }) => folder === basename(run.folder))
    // A job that leaves no runs, or that the workflow no longer has, cannot pass again.
    const standsIn = ({ run }: VerifiedRun) =>
      run.scenarios.some(({ kind }) => !kind.describeSubject) &&
      (job === undefined ||
        job === BUNDLE_JOB ||
        (later.length === 0 && Date.parse(run.file.started) - Date.parse(at) > REMOVED_AFTER_MS))
    return passes.some((each) => each.run.file.started > at && (isOfJob(each) || standsIn(each)))
  }
  return all
    .filter(({ problem }) => problem !== undefined)
    .map((each) => {
      const entry = findEntry(entries, each.id)
      const isOpen = entry === undefined || (hasFailed(each) && !hasPassedSince(each))
      return { ...each, day: each.at.slice(0, 10), entry, isOpen }
    })
    .filter(({ day, isOpen }) => day <= until && (isOpen || day >= since))
    .sort((a, b) => a.at.localeCompare(b.at))
}

const hasFailed = ({ conclusion = '' }: Expected): boolean => /fail|timed_out/.test(conclusion)

/** So many gaps get a sentence. The table of gaps has all. */
const MAX_DESCRIBED = 10

/** Returns the row about the nights, if any runs were collected from a CI system. */
export function judgeGaps(
  collections: readonly Collection[],
  gaps: readonly Gap[],
  period: Period,
  hasEnded: boolean,
): readonly Row[] {
  if (collections.length === 0) return []
  const open = gaps.filter(({ isOpen }) => isOpen)
  const more = open.length - MAX_DESCRIBED
  const uncollected = collections.flatMap((each) => findUncollected(each, period, hasEnded))
  const problems = [
    ...uncollected,
    ...open.slice(0, MAX_DESCRIBED).map(describeOpenGap),
    ...(more > 0 ? [`${count(more, 'later gap')} may hide a failure too`] : []),
  ]
  const sources = collections.map(({ source }) => source).join(' and ')
  const row = buildRow('Nights are accounted for', problems, `No run of ${sources} is missing.`)
  if (uncollected[0] || !gaps[0]) return [row]
  return [{ ...row, table: 'gaps', sentences: open[0] ? row.sentences : [summarizeGaps(gaps)] }]
}

/** A collection ends 12 hours before it was made. Until the period has ended, its last night may be yet to come. */
function findUncollected(
  { source, since, until }: Collection,
  period: Period,
  hasEnded: boolean,
): readonly string[] {
  const isStale = Date.parse(until) < Date.parse(period.until) + hours(hasEnded ? 12 : -12)
  return [
    since.slice(0, 10) > period.since && `before ${formatDay(since)}`,
    isStale && `after ${formatDay(until)}`,
  ].flatMap((when) => (when ? `The runs of ${source} ${when} were not collected` : []))
}

const describeOpenGap = (gap: Gap): string =>
  `${formatDay(gap.day)} (ID ${gap.id}; ${describeConclusion(gap)}): ${gap.problem}, and ${gap.entry ? 'no later signed run has passed' : `${ACTION_FILE} does not explain that`}`

export const describeConclusion = ({ conclusion }: Expected): string =>
  conclusion ? `the CI system says “${conclusion}”` : 'the CI system has no result'

/** Returns the sentence of the first page. */
export function summarizeGaps(gaps: readonly Gap[]): string {
  const days = [...new Set(gaps.map(({ day }) => formatDay(day)))]
  const when = days.length > 4 ? `between ${days[0]} and ${days.at(-1)}` : `on ${days.join(', ')}`
  const { length } = gaps.filter(({ isOpen }) => isOpen)
  const state = length > 0 ? `${length} may hide a failure` : 'explained, and no evidence'
  return `${count(gaps.length, 'CI run')} ${when} could not be collected (${state}).`
}

/** Counts each gap as an attempt without a result, in each row that most runs of its job have tested. */
export function addLostAttempts(
  row: Row,
  collections: readonly Collection[],
  gaps: readonly Gap[],
  { since }: Period,
): Row {
  const tested = new Set(row.results.map(({ folder }) => folder))
  const collected = collections
    .flatMap(({ expected }) => expected)
    .filter(({ problem }) => problem === undefined)
  // Runs from before a change of the system are no attempts, and say nothing about the job.
  const first = row.results[0]?.day ?? since
  const isAttempt = ({ job, isNight, day }: Gap) => {
    const same = collected.filter(
      (each) => each.at >= first && (job ? each.job === job : isNight && each.isNight),
    )
    const hits = same.filter(({ folder }) => tested.has(folder)).length
    return day >= since && hits > 0 && 2 * hits >= same.length
  }
  const lost = gaps.filter(isAttempt).map(({ day }) => ({ day, status: 'not measured' }) as const)
  const results = [...row.results, ...lost].sort((a, b) => a.day.localeCompare(b.day))
  return { ...row, results }
}
