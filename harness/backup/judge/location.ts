import { count } from '../../lib/count.ts'
import { findMax, findMin } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import { type Caveat, describeCaveat } from '../../verdict/caveats.ts'
import type { Doubt } from '../../verdict/judge/doubts.ts'
import { duration, type Judgement, notTested } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { Reason } from '../../verdict/record/verdict.ts'
import { getNamePattern, isMisdated, type ListedFile } from '../record/listing.ts'
import type { LocationPlan } from '../record/plan.ts'
import {
  type Dated,
  describeTimeSource,
  findRecoveryPoints,
  findUsualInterval,
  formatUtcMinute,
  isFromOtherCluster,
  isUnsure,
  listGapBoundaries,
  listGaps,
  listPossiblePoints,
  type Point,
  type Points,
  predatesLocation,
} from './recovery-points.ts'

type Objective = ObjectiveOf<'location'>
type Files = readonly ListedFile[]

/**
 * Judges one measure of `snapshot rpo`. Only verified snapshots can meet it. It is missed only if
 * it would fail even with all unverified files counted as snapshots.
 */
export function judgeLocation(objective: Objective, { events }: RunRecord): Judgement {
  const points = findRecoveryPoints(events, 'primary')
  if (points === undefined) return notTested('the location was not listed')
  const judges = {
    files: judgeFiles,
    age: judgeAge,
    gap: judgeGap,
    interval: judgeInterval,
    'copy-lag': () => judgeCopy(objective, points, findRecoveryPoints(events, 'copy')),
    retention: judgeRetention,
  }
  return judges[objective.measure](objective, points)
}

/** Lists the part of the period that was not measured, what was read, and the source of the times. */
export function listLocationCaveats({ plan, events }: RunRecord): readonly Caveat[] {
  const points = findRecoveryPoints(events, 'primary')
  const caveats = plan.objectives.flatMap((each) =>
    points && each.kind === 'location' && each.measure === 'gap'
      ? findUnmeasured(each, points)
      : [],
  )
  for (const { role, location, files, ignored } of ofType(events, 'listing')) {
    const valid = files.filter(({ content }) => content === 'valid').length
    const archived = files.filter(({ content }) => content === 'archived').length
    const counts = { files: files.length, ignored, valid, ...(archived > 0 && { archived }) }
    caveats.push({ code: 'files-read', role, location, ...counts })
    if (role === 'copy') continue
    const dated = files.filter(({ savedAt }) => savedAt !== undefined).length
    const misdated = files.filter(isMisdated).length
    caveats.push({ code: 'file-times', dated, undated: files.length - dated, misdated })
  }
  return caveats
}

function findUnmeasured(objective: Objective, points: Points): Caveat[] {
  const { now, counted, listing } = points
  const caveats = findUncovered(objective, points)
  const copied = counted.filter(
    (point) => point.time > now - objective.periodMs && predatesLocation(point, listing),
  )
  if (copied.length > 1) caveats.push({ code: 'arrival-unknown', files: copied.length })
  for (const { pattern, ageMs } of findStoppedSeries(objective, points)) {
    caveats.push({ code: 'series-stopped', pattern, ageMs })
  }
  return caveats
}

/** Returns a doubt for each job that has stopped, while another one meets the RPO in its place. */
export function findStoppedJobs({ plan, events }: RunRecord<LocationPlan>): readonly Doubt[] {
  const points = findRecoveryPoints(events, 'primary')
  const objective = plan.objectives
    .filter((each) => each.kind === 'location')
    .find(({ measure }) => measure === 'gap')
  if (!points || !objective || plan.backupKeys?.includes('accept.stopped-job')) return []
  return findStoppedSeries(objective, points)
    .filter(({ isJob }) => isJob)
    .map(({ pattern, ageMs }) => ({
      reason: 'job-stopped',
      because: describeCaveat({ code: 'series-stopped', pattern, ageMs }),
      explanation: [
        'Another job ran beside it, so the newer snapshots may be of another cluster',
        'Give each cluster its own location, or state the reason in backups.accept.stopped-job',
      ],
      about: 'met',
    }))
}

/** People do not save this many snapshots at even intervals. */
const SCHEDULED_GAPS = 3

/**
 * Finds the names that no newer file has. A clone has the mounts of its origin, so only the names show
 * that one of two jobs has stopped. `isJob` rules out manual snapshots, and a job with new names.
 */
function findStoppedSeries({ limitMs }: Objective, points: Points) {
  const all = listPossiblePoints(points)
  const series = Map.groupBy(all, ({ file }) => getNamePattern(file))
  return (series.size > 1 ? [...series] : []).flatMap(([pattern, own]) => {
    const [ageMs, ...earlier] = listGaps(own, -Infinity, points.now).map(measureSpan).reverse()
    if (ageMs === undefined || earlier.length === 0) return []
    if (ageMs <= Math.max(limitMs, 2 * findMax(earlier))) return []
    const last = earlier.slice(0, SCHEDULED_GAPS)
    const isScheduled =
      last.length === SCHEDULED_GAPS && findMax(last) <= Math.min(limitMs, 1.1 * findMin(last))
    const times = own.slice(-1 - SCHEDULED_GAPS).map(({ time }) => time)
    const [from, to] = [findMin(times), findMax(times)]
    const ranBeside = all.some(
      (each) => !own.includes(each) && from <= each.time && each.time <= to,
    )
    return { pattern, ageMs, isJob: isScheduled && ranBeside }
  })
}

const missed = (reason: Reason, because: string, ...explanation: readonly string[]) =>
  ({ result: 'missed', reason, because, explanation }) as const

/** Explains why files could not be verified. */
function describeUnsure({ all }: Points): string {
  const locked = all.findLast(({ file }) => file.content === 'locked')?.file
  if (locked !== undefined) return `${locked.name} is ${locked.is}`
  const archived = all.findLast(({ file }) => file.content === 'archived' && file.isSuspect)?.file
  if (archived) return `${archived.name} is archived, and less than half as large as later backups`
  const last = all.findLast(isUnsure)?.file
  if (last?.content === 'archived') return `${last.name} is archived, and was not read`
  return `${count(all.filter(isUnsure).length, 'file')} could not be verified within the limit of downloads`
}

/** Returns a duration, with the snapshot that it was measured from as the detail. */
const citeSnapshot = (ms: number, point: Dated, lead = '') => ({
  ...duration(ms),
  detail: `${lead}${point.file.name}, ${formatUtcMinute(point.time)}, from ${describeTimeSource(point)}`,
})

const measureSpan = ({ from, to }: Span): number => to - from

const findLongestGap = (gaps: readonly Span[]): Span | undefined =>
  gaps.toSorted((a, b) => measureSpan(b) - measureSpan(a))[0]

/** Judges bad backup files. They fail if no good snapshot follows, or the gap exceeds the RPO. */
function judgeFiles({ limitMs, periodMs }: Objective, points: Points): Judgement {
  const { all, now, newest } = points
  const since = now - periodMs
  const gaps = listGaps(listGapBoundaries(points, since), since, now).filter(
    (gap) => measureSpan(gap) > limitMs,
  )
  const lastGood = listPossiblePoints(points).at(-1)?.time ?? Number.NEGATIVE_INFINITY
  const isFailure = ({ time, defect }: Point) =>
    time >= lastGood ||
    defect?.reason === 'mixed-clusters' ||
    gaps.some(({ from, to }) => from <= time && time <= to)
  const failure = all.findLast((point) => point.defect !== undefined && isFailure(point))
  const inPeriod = all.filter(({ time }) => time >= since)
  const bad = inPeriod.filter(({ status }) => status === 'bad')
  const measured = `${bad.length} of ${count(inPeriod.length, 'file')} bad`
  const numbers = { measured, unit: 'count', value: bad.length } as const
  if (failure?.defect !== undefined) {
    const { reason, is } = failure.defect
    const because = `the file ${failure.file.name} is ${is}`
    const older = !bad.includes(failure) && { detail: `before the period, ${because}` }
    return {
      ...numbers,
      ...older,
      ...missed(reason, because),
    }
  }
  const archived = findArchivedNewest(points)
  if (archived) return { ...numbers, ...archived }
  if (all.some((point) => isUnsure(point) && point.time > (newest?.time ?? -Infinity))) {
    return notTested(`the newest file was not verified: ${describeUnsure(points)}`)
  }
  const last = bad.at(-1)
  return { ...numbers, result: 'met', detail: last && `${last.file.name} is ${last.defect?.is}` }
}

/** An older backup may be archived, but a restore needs the newest one at once. */
function findArchivedNewest(points: Points, place = '') {
  const { file } = listPossiblePoints(points).at(-1) ?? {}
  if (file?.content !== 'archived') return undefined
  return missed('archived-file', `the newest backup${place}, ${file.name}, is ${file.is}`)
}

function judgeAge({ limitMs }: Objective, points: Points): Judgement {
  const { now, newest, listing } = points
  const last = listPossiblePoints(points).at(-1)
  if (last === undefined) {
    const because = `there is no valid snapshot in ${listing.location}`
    return { measured: 'no snapshot', ...missed('no-snapshot', because) }
  }
  const measureAge = ({ time }: Dated) => Math.max(0, now - time)
  const about = (point: Dated) => citeSnapshot(measureAge(point), point)
  if (newest !== undefined && measureAge(newest) <= limitMs)
    return { result: 'met', ...about(newest) }
  if (measureAge(last) <= limitMs) return notTested(describeUnsure(points))
  return { ...about(last), ...missed('job-stopped', 'check the backup job') }
}

function judgeGap(objective: Objective, points: Points): Judgement {
  const { limitMs, periodMs, isWholePeriod } = objective
  const { now, counted, all } = points
  const since = now - periodMs
  const about = (gap: Span, among: readonly Point[]) => {
    const ends = among.filter(({ time, arrival }) => time === gap.from || arrival === gap.to)
    const origins = [...new Set(ends.map(describeTimeSource))].join(' and ')
    const span = `${formatUtcMinute(gap.from)} to ${gap.to === now ? 'now' : formatUtcMinute(gap.to)}`
    return { ...duration(measureSpan(gap)), detail: `${span}, from ${origins}` }
  }
  const lastUndated = all.findLast(({ status }) => status === 'undated')?.time ?? -Infinity
  const possible = listGapBoundaries(points, since)
  const certain = findLongestGap(
    listGaps(possible, since, now).filter(({ from }) => from >= lastUndated),
  )
  if (certain === undefined) return notTested('there is no valid snapshot')
  if (measureSpan(certain) > limitMs) {
    const span = `during the gap that began at ${formatUtcMinute(certain.from)}`
    const late = possible.find(({ time }) => time > certain.from && time <= certain.from + limitMs)
    const because = late
      ? `no snapshot arrived ${span}: ${late.file.name} was last written ${formatMs(late.arrival - late.time)} after it was saved. Upload each snapshot at once, and only once`
      : `there is no snapshot ${span}`
    return { ...about(certain, possible), ...missed(late ? 'late-upload' : 'backup-gap', because) }
  }
  const proven = findLongestGap(listGaps(counted, since, now))
  const findCoverageStart = ([first]: readonly Point[]) => Math.max(since, first?.time ?? now)
  const start = findCoverageStart(counted)
  if (
    proven === undefined ||
    measureSpan(proven) > limitMs ||
    start - findCoverageStart(listPossiblePoints(points)) > limitMs
  ) {
    return notTested(describeUnsure(points))
  }
  const [reach] = findUncovered(objective, points).map(describeCaveat)
  if (isWholePeriod && reach !== undefined) return notTested(reach)
  return { result: 'met', ...about(proven, counted) }
}

/** Returns a caveat unless the snapshots cover the whole period. */
function findUncovered({ limitMs, periodMs }: Objective, { now, counted }: Points): Caveat[] {
  const coveredMs = Math.max(0, now - (counted[0]?.time ?? Number.NEGATIVE_INFINITY))
  if (periodMs - coveredMs <= limitMs) return []
  return [{ code: 'period-not-covered', coveredMs, periodMs }]
}

/** A job that pauses between its runs, or has a random delay, is a little slower than its schedule. */
const SCHEDULE_SLACK = 1.1

/**
 * Judges `backups.every` by the median time between two snapshots. The median is weighted by time, so
 * that neither one missed backup nor a burst of snapshots decides.
 */
function judgeInterval({ limitMs, periodMs }: Objective, points: Points): Judgement {
  const measure = (some: readonly Point[]) => findUsualInterval(some, points.now - periodMs)
  const [proven, possible] = [measure(points.counted), measure(listPossiblePoints(points))]
  if (possible === undefined) {
    return { ...notTested('the period has fewer than two snapshots'), isInformational: true }
  }
  if (proven && proven <= SCHEDULE_SLACK * limitMs) return { result: 'met', ...duration(proven) }
  if (
    possible <= SCHEDULE_SLACK * limitMs ||
    points.all.some(({ status }) => status === 'undated')
  ) {
    return notTested(describeUnsure(points))
  }
  const because = `snapshots are less frequent than the project file states: correct backups.every, or the schedule of the backup job`
  return { ...duration(possible), ...missed('slow-schedule', because) }
}

/** Judges the replication lag: how long a snapshot of the period has waited to be copied. */
function judgeCopy(
  { limitMs, periodMs, rpoMs = 0 }: Objective,
  primary: Points,
  copy: Points | undefined,
): Judgement {
  if (copy === undefined) return notTested('the copy was not listed')
  const { location } = copy.listing
  const last = listPossiblePoints(copy).at(-1)
  if (last === undefined) {
    const because = `there is no valid snapshot in the copy ${location}`
    return { measured: 'no snapshot', ...missed('stalled-copy', because) }
  }
  const archived = findArchivedNewest(copy, ` in the copy ${location}`)
  if (archived) return { measured: 'archived', ...archived }
  if (copy.newest && primary.newest && isFromOtherCluster(copy.newest.file, primary.newest.file)) {
    const because = `the newest snapshots in the backup location and in its copy ${location} come from different clusters`
    return {
      measured: 'another cluster',
      ...missed('mixed-clusters', because, 'check backups.copy'),
    }
  }
  const measureLag = ({ time, file }: Dated) => {
    // Skip this file's own original, which looks newer if only its upload time is known.
    const isOriginal = (point: Point) =>
      point.file.name === file.name && point.file.savedAt === undefined
    const possible = listPossiblePoints(primary)
    const next = possible.find((point) => point.time > time && !isOriginal(point))
    if (next === undefined) return 0
    // If `next` is the primary's oldest snapshot, earlier ones may have expired without being
    // copied. Assume that one was taken at most one RPO after the last copied snapshot.
    const due = next === possible[0] ? Math.min(next.time, time + rpoMs) : next.time
    return Math.max(0, primary.now - due)
  }
  // A daily copy has no lag just after it ran, so the earlier arrivals count too.
  const whole = listWholeCopies(primary.listing.files, copy.listing.files)
  const arrivals = new Map(whole.map(({ name, listedAt }) => [name, listedAt]))
  for (const point of primary.counted.filter(({ time }) => time > primary.now - periodMs)) {
    // A snapshot that was never copied is covered by the next arrival.
    const { name, listedAt } = point.file
    const next = whole.find((each) => each.listedAt >= listedAt)
    const arrivedAt = arrivals.get(name) ?? next?.listedAt
    if (arrivedAt === undefined) continue // `measureLag` judges how long it has waited
    const lagMs = arrivedAt - listedAt
    if (lagMs <= limitMs || predatesLocation(point, copy.listing)) continue
    const because = `the data of ${name} reached the copy ${location} late: check the replication`
    return { ...citeSnapshot(lagMs, point), ...missed('stalled-copy', because) }
  }
  const about = (point: Dated) =>
    citeSnapshot(measureLag(point), point, 'the newest copied snapshot is ')
  if (copy.newest && measureLag(copy.newest) <= limitMs)
    return { result: 'met', ...about(copy.newest) }
  if (measureLag(last) <= limitMs) return notTested(`in the copy, ${describeUnsure(copy)}`)
  const because = `the copy ${location} lacks the newest snapshots: check the replication`
  return { ...about(last), ...missed('stalled-copy', because) }
}

/**
 * Leaves out each copy whose size differs from that of its original. If no size is equal, the copies
 * are packed or encrypted differently, and their sizes show nothing.
 */
function listWholeCopies(originals: Files, copies: Files): Files {
  const sizes = new Map(originals.map(({ name, bytes }) => [name, bytes]))
  if (!copies.some(({ name, bytes }) => sizes.get(name) === bytes)) return copies
  return copies.filter(({ name, bytes }) => (sizes.get(name) ?? bytes) === bytes)
}

/** Snapshots before a gap longer than this share of the retention do not count as retained. */
const LONGEST_GAP_SHARE = 1 / 4

function judgeRetention({ limitMs, rpoMs = 0 }: Objective, points: Points): Judgement {
  const { now, counted, all } = points
  const longestGap = Math.max(rpoMs, LONGEST_GAP_SHARE * limitMs)
  const findOldestRetained = (some: readonly Point[]) =>
    some.findLast(({ time }, i) => time - (some[i - 1]?.time ?? -Infinity) > longestGap)
  // Allow up to one RPO of slack: expiry keeps the oldest snapshot younger than the retention.
  const isKept = ({ time }: Point) => now - time >= limitMs - Math.min(rpoMs, limitMs / 2)
  const about = (point: Point) => citeSnapshot(Math.max(0, now - point.time), point, 'back to ')
  const proven = findOldestRetained(counted)
  const possible = findOldestRetained(listPossiblePoints(points))
  if (proven !== undefined && isKept(proven)) return { result: 'met', ...about(proven) }
  if (possible === undefined) return notTested('there is no valid snapshot')
  if (isKept(possible) || all.some(({ status }) => status === 'undated')) {
    return notTested(describeUnsure(points))
  }
  const because =
    'the snapshots do not cover the whole period of backups.retention: check whether they are deleted too early'
  return { ...about(possible), ...missed('short-retention', because) }
}
