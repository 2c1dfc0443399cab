/** Adds the time between two backups to an RPO: as measured in the real backups, or as stated. */

import { formatMs, hours } from '../lib/time.ts'
import type { Proof } from '../report/run-kind.ts'
import { listHeadlinePhrases } from '../verdict/caveats.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import type { Measurement } from '../verdict/record/verdict.ts'
import type { Policy } from './demands.ts'
import { countsAsEvidence } from './drills.ts'
import { formatDay, getDay } from './period.ts'
import { getPart } from './proofs.ts'
import type { Row, Sample } from './row.ts'

/** The time between two backups. `listing` is the `snapshot rpo` that has decided or qualified it. */
export type BackupGap = {
  /** Unset if the project states no interval, or if `listing` has found no backup. */
  readonly ms: number | undefined
  readonly isMeasured: boolean
  readonly listing?: Sample | undefined
  /** A signed measurement is long enough, and has no doubts. */
  readonly isProven?: boolean
}

/**
 * Finds the longest gap between the project's backups. The newest signed measurement replaces the
 * stated interval. Any later measurement, signed or not, can only lengthen the gap.
 * @param samples the recent runs, from oldest to newest
 */
export function findBackupGap(samples: readonly Sample[], policy: Policy): BackupGap {
  const getLocation = (setup: Proof['setup'] = []) => getPart(setup, 'backup location')
  const location = getLocation(policy.proofs.find(({ name }) => name === 'snapshot-rpo')?.setup)
  const listings = samples
    .filter((each) => getPeriodMs(each) && getLocation(each.scenario.plan.setup) === location)
    .filter(({ scenario }) => scenario.entry.result !== 'error')
  const signed = listings.filter(({ drill }) => countsAsEvidence(drill))
  // A short period hides no longer one.
  const enoughMs = Math.min(hours(7 * 24), Math.max(...signed.map(getPeriodMs)))
  const base = signed.findLast((each) => getPeriodMs(each) >= enoughMs)
  const later = listings.slice(base ? listings.indexOf(base) + 1 : 0)
  const empty = [base ?? [], later].flat().find((each) => !getGapMs(each) && hasFailed(each))
  if (empty) return { ms: undefined, isMeasured: true, listing: empty }
  // A listing with caveats, such as a single file, cannot prove a shorter interval than the stated one.
  // Nor can a short period, which a few manual snapshots may fill.
  const isLongEnough = base && getPeriodMs(base) >= Math.max(hours(12), policy.backupEveryMs ?? 0)
  const isProof = isLongEnough && getGapMs(base) && !listDoubts(base)[0]
  const stated = { ms: policy.backupEveryMs, isMeasured: false, listing: base }
  const measured = [base ?? [], later].flat().map((listing) => {
    return { ms: getGapMs(listing), isMeasured: true, listing }
  })
  if (!isProof && stated.ms === undefined) return stated
  const gaps = isProof ? measured : [stated, ...measured]
  const longest = gaps.reduce((a, b) =>
    b.ms !== undefined && (a.ms === undefined || b.ms > a.ms) ? b : a,
  )
  return { ...longest, isProven: Boolean(isProof) }
}

/**
 * If a project names its backups, the interval that it states can miss an RPO, but never meets it.
 * @returns the same row, unless it shows an RPO that lacks a measured gap
 */
export function requireMeasuredGap(row: Row, gap: BackupGap, { backupLocation }: Policy): Row {
  const { demand, status, sentences } = row
  const isRpo = ({ kind, id }: Objective) => kind === 'rpo' && demand?.shown.includes(id)
  const showsRpo =
    demand?.general?.key === 'rpo' ||
    demand?.proofs.some(({ objectives }) => objectives.some(isRpo))
  if (backupLocation === undefined || gap.isProven || !showsRpo) return row
  const results = row.results.map((each) =>
    each.status === 'met' ? ({ ...each, status: 'not measured', time: undefined } as const) : each,
  )
  if (status === 'not met') return { ...row, results }
  const { listing } = gap
  const why = listing
    ? `The measurement of ${formatDay(getDay(listing.drill))} does not prove the time between the real backups: ${listDoubts(listing).join('; ') || TOO_WEAK}.`
    : 'No signed run has measured the time between the real backups.'
  const missing = [why, 'Run "vault-drill snapshot rpo", and sign the run.']
  if (status !== 'met') return { ...row, results, sentences: [...sentences, ...missing] }
  const { time: _, passes: __, ...unproven } = row
  return { ...unproven, status: 'not measured', sentences: missing, results }
}

const TOO_WEAK =
  'it must be signed, find a gap, and have a --period of at least 12 h and backups.every'

const getPeriodMs = ({ scenario }: Sample): number =>
  scenario.plan.objectives.find((each) => each.kind === 'location')?.periodMs ?? 0

const getGapMs = ({ scenario }: Sample): number | undefined =>
  scenario.verdict.objectives.find(({ id }) => id === 'gap')?.value

const hasFailed = ({ scenario }: Sample): boolean => scenario.entry.result === 'failed'

const listDoubts = (listing: Sample | undefined): readonly string[] =>
  listHeadlinePhrases(listing?.scenario.verdict.caveats ?? [])

type Loss = {
  /** What the restore itself has lost. */
  readonly lostMs: number
  /** 1 for the newest backup, more for an older one, and 0 in a watch, whose backup is real. */
  readonly intervals: number
}

/** Returns the RPO of a disaster just before the next backup. `low` ignores the measured loss. */
export function addBackupGap({ lostMs, intervals }: Loss, gap: BackupGap): Measurement {
  const { ms, isMeasured, listing } = gap
  if (ms === undefined) {
    const unknown = { low: 0, measured: 'unknown' }
    if (!isMeasured || listing === undefined) {
      const because =
        'the RPO is unknown, because the project file states no backup interval (backups.every)'
      return { ...unknown, result: 'inconclusive', because }
    }
    const { because, explanation } = listing.scenario.verdict
    return { ...unknown, result: 'missed', because: `The real backups: ${because}`, explanation }
  }
  const value = Math.max(ms, lostMs + intervals * ms)
  const times = intervals > 1 ? `${Number(intervals.toFixed(1))} × ` : ''
  const between =
    isMeasured && listing
      ? `as the longest gap between the real backups, in a period of ${formatMs(getPeriodMs(listing))}`
      : 'assumed between backups'
  const detail = `${times}${formatMs(ms)} ${between}; ${formatMs(lostMs)} lost in the restore`
  return {
    result: 'met',
    value,
    low: Math.max(1, intervals) * ms,
    assumedMs: isMeasured ? 0 : value - lostMs,
    measured: formatMs(value),
    detail: [detail, ...listDoubts(listing)].join('; '),
  }
}
