import { isSameCluster } from '../../cluster/snapshot/inventory.ts'
import { findMin } from '../../lib/extremes.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, Span } from '../../verdict/record/record.ts'
import type { Reason } from '../../verdict/record/verdict.ts'
import {
  getFileTime,
  getNamePattern,
  isMisdated,
  type ListedFile,
  type Listing,
  TOLERANCE_MS,
} from '../record/listing.ts'

// All times in this file are milliseconds since 1970.

/** A file of a backup location, as a point in time to which a restore could go back. */
export type Point = {
  readonly file: ListedFile
  readonly time: number
  /** When the file reached the location. Until then, it protected nothing. */
  readonly arrival: number
  /**
   * - `counted`: a recovery point; no other status closes a gap
   * - `unproven`: possibly a snapshot of that time
   * - `undated`: possibly a snapshot of any earlier time
   * - `duplicate`: a second name for a snapshot, such as `latest.snap`
   */
  readonly status: 'counted' | 'unproven' | 'undated' | 'duplicate' | 'bad'
  /** Why the file is bad. `is` completes "the file is …". */
  readonly defect?: { readonly reason: Reason; readonly is: string }
}

export type Dated = Pick<Point, 'file' | 'time'>

/** The recovery points of one location at the time of the check. */
export type Points = {
  readonly listing: Listing
  readonly now: number
  /** All files, the oldest first. A repeated upload is dated by its upload time. */
  readonly all: readonly Point[]
  readonly counted: readonly Point[]
  /** The newest snapshot that was read in full and is valid. */
  readonly newest: Dated | undefined
}

/** Classifies the files of a location. Returns `undefined` if the location was not listed. */
export function findRecoveryPoints(
  events: readonly Event[],
  role: Listing['role'],
): Points | undefined {
  const listing = ofType(events, 'listing').find((each) => each.role === role)
  const [clock] = ofType(events, 'clock')
  if (listing === undefined || clock === undefined) return undefined
  return classifyListing(listing, Math.round(Date.parse(clock.utc) + listing.at - clock.at))
}

/** Classifies the files of a listing that was made at `now`. */
export function classifyListing(listing: Listing, now: number): Points {
  const { files } = listing
  const [newestFile] = files
    .filter((file) => file.content === 'valid' && getFileTime(file) <= now + TOLERANCE_MS)
    .sort((a, b) => getFileTime(b) - getFileTime(a))
  const originals = mapDuplicates(files)
  const before = listLastOpened(files)
  const after = listLastOpened(files.toReversed()).toReversed()
  const toRecoveryPoint = (file: ListedFile, i: number): Omit<Point, 'arrival'> => {
    const time = getFileTime(file)
    const defect = findFileDefect(file, now, newestFile)
    if (defect !== undefined) return { file, time, status: 'bad', defect }
    const original = originals.get(file)
    if (original === undefined) {
      return { file, time, status: classifyListedFile(file, [before[i], after[i]], newestFile) }
    }
    const isOfSameJob = getNamePattern(file) === getNamePattern(original)
    if (!isOfSameJob || file.listedAt - original.listedAt <= TOLERANCE_MS) {
      return { file, time, status: 'duplicate' }
    }
    const is = `the same snapshot as ${original.name}, uploaded again`
    return { file, time: file.listedAt, status: 'bad', defect: { reason: 'repeated-upload', is } }
  }
  const firstCreated = findMin(files.flatMap(({ createdAt }) => createdAt ?? []))
  const all = files
    .map(toRecoveryPoint)
    .map((point) => ({ ...point, arrival: findArrival(point, listing, firstCreated) }))
    .sort((a, b) => a.time - b.time)
  const counted = all.filter(({ status }) => status === 'counted')
  const newest = newestFile && { file: newestFile, time: getFileTime(newestFile) }
  return { listing, now, all, counted, newest }
}

/**
 * Whether a snapshot is older than the location's first upload, as after a bulk copy. Its own upload
 * time then says nothing about the job.
 */
export const predatesLocation = ({ time }: Dated, { files }: Listing): boolean =>
  files[0] !== undefined && time < files[0].listedAt - TOLERANCE_MS

/**
 * Returns the upload time, rounded down to seconds as the time in an archive is. A transfer such as
 * `rsync -a` keeps the modification time, so a much later creation time replaces it.
 * @param firstCreated the folder's earliest creation time; older snapshots were copied in bulk
 */
function findArrival(point: Dated, listing: Listing, firstCreated: number): number {
  if (predatesLocation(point, listing)) return point.time
  const { listedAt, createdAt = listedAt } = point.file
  const isLate = point.time > firstCreated && createdAt > listedAt + TOLERANCE_MS
  return Math.max(point.time, Math.floor((isLate ? createdAt : listedAt) / 1000) * 1000)
}

const REASONS: Partial<Record<ListedFile['content'] & string, Reason>> = {
  empty: 'empty-file',
  truncated: 'truncated-file',
  corrupt: 'corrupt-file',
  other: 'not-a-snapshot',
}

function findFileDefect(
  file: ListedFile,
  now: number,
  newest: ListedFile | undefined,
): Point['defect'] {
  const reason = file.content && REASONS[file.content]
  if (reason !== undefined) return { reason, is: file.is ?? 'no snapshot' }
  if (getFileTime(file) > now + TOLERANCE_MS) {
    const is = `dated ${formatUtcMinute(getFileTime(file))}, in the future: check the clocks`
    return { reason: 'future-file', is }
  }
  if (getFileTime(file) > file.listedAt + TOLERANCE_MS) {
    const is = `dated ${formatUtcMinute(getFileTime(file))}, but was stored at ${formatUtcMinute(file.listedAt)}: check the clocks`
    return { reason: 'future-file', is }
  }
  if (newest === undefined || !isFromOtherCluster(file, newest)) return undefined
  return {
    reason: 'mixed-clusters',
    is: `a snapshot from a different cluster than ${newest.name}; give each cluster its own location`,
  }
}

/** Whether both snapshots were read in full, and have no mount in common. */
export const isFromOtherCluster = ({ inventory }: ListedFile, other: ListedFile): boolean =>
  !!inventory && !!other.inventory && !isSameCluster(inventory, other.inventory)

/** Maps each duplicate to its original, which has the same digest or snapshot timestamp. */
function mapDuplicates(files: readonly ListedFile[]): ReadonlyMap<ListedFile, ListedFile> {
  const first = new Map<string | number, ListedFile>()
  const originals = new Map<ListedFile, ListedFile>()
  // Skip damaged files, so that the retry of a truncated upload does not count as a duplicate.
  for (const file of files.filter(({ content }) => !(content && REASONS[content]))) {
    const keys = [file.digest, file.savedAt].filter((key) => key !== undefined)
    const [original] = keys.flatMap((key) => first.get(key) ?? [])
    if (original !== undefined) originals.set(file, original)
    for (const key of keys) first.set(key, original ?? file)
  }
  return originals
}

/** For each file, returns the nearest one at or before it that has `savedAt` or is `locked`. */
function listLastOpened(files: readonly ListedFile[]): readonly (ListedFile | undefined)[] {
  let last: ListedFile | undefined
  return files.map((file) => {
    if (file.savedAt !== undefined || file.content === 'locked') last = file
    return last
  })
}

/** Classifies a file. Its upload time is trusted unless a neighbor's upload time proved wrong. */
function classifyListedFile(
  file: ListedFile,
  neighbors: readonly (ListedFile | undefined)[],
  newest: ListedFile | undefined,
): Point['status'] {
  const opened = neighbors.filter((each) => each !== undefined)
  if (file.savedAt === undefined && opened.some(isMisdated)) return 'undated'
  const isLocked = opened.some(({ content }) => content === 'locked')
  const isNewer = newest === undefined || getFileTime(file) > getFileTime(newest)
  return isLocked || isNewer || file.isSuspect ? 'unproven' : 'counted'
}

export const isUnsure = ({ status }: Point): boolean =>
  status === 'unproven' || status === 'undated'

/** Lists the files that are, or may be, snapshots. */
export const listPossiblePoints = ({ all }: Points): readonly Point[] =>
  all.filter((point) => point.status === 'counted' || isUnsure(point))

/**
 * Lists the possible snapshots, preceded by the period's first bad file if that is older. A job
 * that keeps N files may rotate out its last good snapshot, and that gap must still be visible.
 */
export function listGapBoundaries(points: Points, since: number): readonly Point[] {
  const possible = listPossiblePoints(points)
  const bad = points.all.find(({ status, time }) => status === 'bad' && time >= since)
  return bad && possible[0] && bad.time < possible[0].time ? [bad, ...possible] : possible
}

/**
 * Lists the gaps that end after `since`. A gap lasts from the time of the location's newest snapshot
 * until a newer one arrives, or until `now`. So gaps overlap if uploads are late.
 */
export function listGaps(points: readonly Point[], since: number, now: number): readonly Span[] {
  const gaps: Span[] = []
  let to = Math.max(now, points.at(-1)?.arrival ?? now)
  for (const { time, arrival } of points.toReversed()) {
    if (gaps.at(-1)?.to === to) gaps.pop()
    gaps.push({ from: time, to })
    to = Math.min(to, arrival)
  }
  return gaps.filter((gap) => gap.to > since).reverse()
}

/**
 * Returns the time between two snapshots that half of the period since `since` has at least. So a
 * burst of manual backups does not shorten it.
 */
export function findUsualInterval(points: readonly Point[], since: number): number | undefined {
  const lengths = points
    .map(({ time }, i) => time - (points[i - 1]?.time ?? time))
    .filter((length, i) => length > 0 && Number(points[i]?.time) > since)
  let rest = lengths.reduce((sum, length) => sum + length, 0) / 2
  for (const length of lengths.sort((a, b) => b - a)) {
    rest -= length
    if (rest <= 0) return length
  }
  return undefined
}

/** Returns a text such as `2026-10-05 02:00 UTC`. */
export const formatUtcMinute = (time: number): string =>
  `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`

/** Names the source of a point's time. */
export const describeTimeSource = ({ file, time }: Dated): string =>
  time === file.savedAt ? 'the archive' : 'the listing'
