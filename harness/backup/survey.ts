import { basename } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { detectFileKind, SNAPSHOT_NAME } from '../cluster/snapshot/file-kinds.ts'
import { readSnapshot, type Snapshot, toClusterFacts } from '../cluster/snapshot/snapshot.ts'
import {
  type BackupSource,
  HEADER_BYTES,
  identifyPacking,
  type Packing,
  readSavedAt,
  unpackSource,
} from '../cluster/snapshot/unpack.ts'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { isNamedLike } from './find-backup.ts'
import { Archived, describeArchived } from './locations/store-failed.ts'
import {
  getFileTime,
  getNamePattern,
  isMisdated,
  type ListedFile,
  type Listing,
  TOLERANCE_MS,
} from './record/listing.ts'

/** The maximum numbers of downloads from one location, as documented in docs/guides/rpo.md. */
const MAX_DOWNLOADS = { full: 20, ranged: 5000 }
const SAMPLE = 32
const SAMPLE_OF_SUSPECTS = 100
const SAMPLE_OF_NAMES = 8
const PARALLEL_READS = 16

/** A file that is smaller than this share of the next snapshot may be truncated. */
const USUAL_SHARE = 0.9
/** The same for an archived file. It cannot be read to tell growth from damage. */
const ARCHIVED_SHARE = 0.5
/** A file is suspect if smaller than `share` times the largest file within `width` positions. */
const DIP = { share: 0.99, width: 24, enoughValid: 3 }

type Options = {
  /** The start of the period, in ms since 1970. If unset, only the newest snapshot is examined. */
  readonly since?: number | undefined
  /** Whether the files before the period matter too, because they must prove a retention. */
  readonly hasRetention?: boolean
  /** The folder for temporary files. */
  readonly folder: string
  readonly signal: AbortSignal
}

type File = { -readonly [Key in keyof ListedFile]: ListedFile[Key] } & {
  readonly source: BackupSource
  /** Set if the file is compressed, encrypted or an archive. */
  packing?: Packing
}
type Files = readonly File[]
type Found = Pick<File, 'content' | 'savedAt' | 'is' | 'inventory' | 'cluster' | 'packing'>

/**
 * Finds out what the files of a backup location are, with few downloads. It only collects facts;
 * `backup/judge/recovery-points.ts` decides which files count.
 * @param sources the listing of `location`, the newest file first
 */
export async function survey(
  location: string,
  sources: readonly BackupSource[],
  { since, hasRetention, folder, signal }: Options,
): Promise<Omit<Listing, 'role'>> {
  const reader = new Reader(folder, signal)
  const all = sources.toReversed().map((source) => toSurveyedFile(source, location))
  await reader.readHeaders(spread(lastOfEachName(all), SAMPLE_OF_SUSPECTS))
  const candidates = filterBackupFiles(all)
  if (since !== undefined) await compareTimes(candidates, reader)
  const newest = await readNewest(candidates, reader)
  const files = filterBackupFiles(candidates)
  if (since !== undefined && newest !== undefined) {
    const older = newestFirst(files).filter((file) => getFileTime(file) <= getFileTime(newest))
    // Include the last snapshot before the period, because the first gap is measured from it.
    const start = older.findIndex((file) => getFileTime(file) < since)
    const inPeriod = start === -1 ? older : older.slice(0, start + 1)
    // The oldest snapshot shows whether the whole period is from the same cluster.
    await reader.readAll(inPeriod.findLast(mayBeValid) ?? newest)
    await compareSizes(inPeriod, newest, reader)
    await readPacked(inPeriod, newest, reader)
    await readDips(inPeriod, reader)
    await readOtherJobs(inPeriod, older, newest, reader)
    if (hasRetention) await compareSizes(older, newest, reader)
  }
  return {
    location,
    files: files.map(({ source: _, packing: __, ...file }) => file),
    ignored: all.length - files.length,
    downloads: reader.downloads,
  }
}

function toSurveyedFile(source: BackupSource, location: string): File {
  const { name, at, bytes = 0, digest, savedAt, createdAt, archivedIn } = source
  const below = name.startsWith(location) ? name.slice(location.length).replace(/^\//, '') : ''
  const times = { listedAt: Math.round(at), createdAt }
  const file = { source, name: below || basename(name), bytes, digest, ...times }
  if (bytes === 0) return { ...file, content: 'empty', is: detectFileKind(Buffer.alloc(0)).is }
  if (archivedIn) return { ...file, ...asArchived(archivedIn) }
  return savedAt === undefined ? file : { ...file, content: 'header', savedAt }
}

const mayBeValid = ({ content }: File): boolean =>
  content === undefined || content === 'header' || content === 'valid'

const newestFirst = (files: Files): Files =>
  files.toReversed().sort((a, b) => getFileTime(b) - getFileTime(a))

const lastOfEachName = (files: Files): Files => [
  ...new Map(files.map((file) => [getNamePattern(file), file])).values(),
]

/** Returns at most `most` evenly spaced items, including the first and the last. */
const spread = <T>(items: readonly T[], most: number): readonly T[] =>
  items.length <= most
    ? items
    : Array.from({ length: most }, (_, i) => {
        return items[Math.round((i * (items.length - 1)) / (most - 1))] as T
      })

/** Keeps snapshots, and files that are named like them. Unrelated files must not hide a gap. */
function filterBackupFiles(files: Files): Files {
  const snapshots = files.filter(({ savedAt }) => savedAt !== undefined)
  if (snapshots.length === 0) return withoutTexts(files)
  const models = spread(snapshots, SAMPLE).map(({ source }) => source)
  return files.filter(({ source, name, savedAt, content }) => {
    if (savedAt !== undefined) return true
    // Keep names such as `x.snap.gz`: the job may have begun to compress or encrypt its files.
    const mayBePacked = content === undefined || content === 'locked' || content === 'archived'
    if (mayBePacked && /\.snap(shot)?\./.test(name)) return true
    return models.some((model) => isNamedLike(model, source))
  })
}

/** Removes the logs and marker files from a location that has only packed or encrypted backups. */
function withoutTexts(files: Files): Files {
  const packed = files.filter(({ packing, content }) => packing || content === 'locked')
  if (packed.length === 0) return files
  const models = spread(packed, SAMPLE).map(({ source }) => source)
  const isStray = ({ content, name, source }: File) =>
    (content === 'other' || content === 'empty') &&
    !SNAPSHOT_NAME.test(name) &&
    !models.some((model) => isNamedLike(model, source))
  const strayNames = new Set(files.filter(isStray).map(getNamePattern))
  return files.filter((file) => !strayNames.has(getNamePattern(file)))
}

/**
 * Reads the headers of a sample, and of files with an unusual size or time. If a header contradicts
 * the listing or is not a snapshot's, it also reads the neighbours, up to the next dated files.
 */
async function compareTimes(files: Files, reader: Reader): Promise<void> {
  const pairs = files.slice(1).map((file, i) => {
    const before = files[i] as File
    return { file, before, afterMs: file.listedAt - before.listedAt }
  })
  const usualMs = pairs.map(({ afterMs }) => afterMs).sort((a, b) => a - b)[pairs.length >> 1] ?? 0
  const suspects = [
    // Equal sizes suggest a duplicate. ETags cannot show that: with SSE-KMS, they always differ.
    pairs.filter(({ file, before }) => file.bytes === before.bytes),
    pairs.filter(({ afterMs }) => Math.abs(afterMs - usualMs) > usualMs / 2),
  ].flatMap((some) => spread(some, SAMPLE_OF_SUSPECTS).map(({ file }) => file))
  const onDisk = files.filter(({ source }) => source.path !== undefined).toReversed()
  await reader.readHeaders([...spread(files, SAMPLE), ...suspects, ...onDisk])
  const dated = files.flatMap(({ savedAt }, i) => (savedAt === undefined ? [] : i))
  const isUnusual = (file: File) =>
    isMisdated(file) || file.content === 'other' || (file.packing !== undefined && dated.length > 0)
  const unsure = [0, ...dated]
    .map((from, i) => files.slice(from, (dated[i] ?? files.length) + 1))
    .filter((stretch) => stretch.some(isUnusual))
    .flat()
  await reader.readHeaders(unsure.toReversed())
}

/** Returns the newest valid snapshot. Sorts after each download, which may correct a file's time. */
async function readNewest(files: Files, reader: Reader): Promise<File | undefined> {
  const isPast = (file: File) => getFileTime(file) <= Date.now() + TOLERANCE_MS
  for (;;) {
    const [newest] = newestFirst(files.filter((file) => mayBeValid(file) && isPast(file)))
    if (newest === undefined || newest.content === 'valid') return newest
    if (!(await reader.readAll(newest))) return undefined
  }
}

/** Reads each file that is much smaller than the next snapshot. @param files the newest one first */
async function compareSizes(files: Files, newest: File, reader: Reader): Promise<void> {
  let usual = newest.bytes
  for (const file of files) {
    if (file.content === 'archived') {
      if (file.bytes < ARCHIVED_SHARE * usual) file.isSuspect = true
      else usual = Math.min(file.bytes, usual)
    } else if (file.bytes < USUAL_SHARE * usual && !(await reader.readAll(file)))
      file.isSuspect = true
    // Limit the growth of the usual size, or one large file would make all older ones suspect.
    else if (mayBeValid(file))
      usual = file.content === 'valid' ? file.bytes : Math.min(file.bytes, usual / USUAL_SHARE)
  }
}

/**
 * Reads files that are slightly smaller than their neighbours, the smallest first. Stops after a few
 * valid ones, which show that such variation is normal for this cluster.
 */
async function readDips(files: Files, reader: Reader): Promise<void> {
  const largest = (from: number, to: number) =>
    Math.max(0, ...files.slice(Math.max(0, from), to).map(({ bytes }) => bytes))
  const dips = files
    .map((file, i) => {
      const around = Math.min(largest(i - DIP.width, i), largest(i + 1, i + 1 + DIP.width))
      return { file, share: file.bytes / around }
    })
    .filter(({ file, share }) => share < DIP.share && mayBeValid(file))
    .sort((a, b) => a.share - b.share)
  let valid = 0
  for (const { file } of dips) {
    if (!(await reader.readAll(file))) file.isSuspect = true
    if (file.content === 'valid' && ++valid === DIP.enoughValid) return
  }
}

/** Reads files that are packed differently from the newest snapshot, and possible duplicates. */
async function readPacked(files: Files, newest: File, reader: Reader): Promise<void> {
  const read = async (some: Files) => {
    for (const file of some) if (!(await reader.readAll(file))) file.isSuspect = true
  }
  const packed = files.filter(({ packing }) => packing !== undefined)
  await read(packed.filter(({ packing }) => packing?.format !== newest.packing?.format))
  const groups = Map.groupBy(packed, ({ bytes, packing }) => `${bytes} ${packing?.start}`)
  for (const alike of groups.values().filter(({ length }) => length > 1)) {
    await read(alike.slice(0, 2))
    // Different archives can have the same first bytes. Read all only if two are true duplicates.
    if (alike[0]?.savedAt === alike[1]?.savedAt) await read(alike)
  }
}

/**
 * Looks for backups of another cluster: among the period's much larger files, and among `all` files
 * with other names, because a job may have stopped before the period.
 */
async function readOtherJobs(files: Files, all: Files, newest: File, reader: Reader) {
  const [largest = newest] = files.toSorted((a, b) => b.bytes - a.bytes)
  if (newest.bytes < USUAL_SHARE * largest.bytes) await reader.readAll(largest)
  const named = lastOfEachName(all.filter(mayBeValid).toReversed())
  for (const file of spread(named, SAMPLE_OF_NAMES)) await reader.readAll(file)
}

/** Downloads within the limits, and writes what it finds into each file. */
class Reader {
  readonly downloads = { full: 0, ranged: 0 }
  readonly #headers = new Map<File | string, Promise<Found>>()
  readonly #contents = new Map<File | string, Found>()
  readonly #folder: string
  readonly #signal: AbortSignal

  constructor(folder: string, signal: AbortSignal) {
    this.#folder = folder
    this.#signal = signal
  }

  async readHeaders(files: Files): Promise<void> {
    const queue = files.values()
    const work = async () => {
      for (const file of queue) await this.#readHeader(file)
    }
    await Promise.all(Array.from({ length: PARALLEL_READS }, work))
  }

  /** Reads a whole file. Returns `false` if the download limit prevents that. */
  async readAll(file: File): Promise<boolean> {
    await this.#readHeader(file)
    if (!mayBeValid(file) || file.content === 'valid') return true
    const key = file.digest ?? file
    if (!this.#contents.has(key)) {
      if (this.downloads.full === MAX_DOWNLOADS.full) return false
      this.downloads.full++
      this.#contents.set(key, await classifyContent(file.source, this.#folder).catch(asLocked))
    }
    Object.assign(file, this.#contents.get(key))
    return true
  }

  async #readHeader(file: File): Promise<void> {
    this.#signal.throwIfAborted()
    if (file.content !== undefined) return
    const key = file.digest ?? file
    if (!this.#headers.has(key)) {
      if (this.downloads.ranged === MAX_DOWNLOADS.ranged) return
      this.downloads.ranged++
      this.#headers.set(key, classifyHeader(file.source).catch(asLocked))
    }
    Object.assign(file, await this.#headers.get(key))
  }
}

/** Classifies a file by its first bytes. For a packed or encrypted file, returns only the packing. */
async function classifyHeader(source: BackupSource): Promise<Found> {
  const head = await buffer(await source.open({ firstBytes: HEADER_BYTES }))
  const savedAt = readSavedAt(head)
  if (savedAt !== undefined) return { content: 'header', savedAt }
  const { is, isLocked, command } = detectFileKind(head, source.name)
  if (!isLocked && command === undefined) return { content: 'other', is }
  return { packing: identifyPacking(head) }
}

/** Downloads and classifies a file. In an archive with several snapshots, the newest counts. */
async function classifyContent(source: BackupSource, folder: string): Promise<Found> {
  const snapshots: Found[] = []
  const others: Found[] = []
  for await (const item of unpackSource(source, folder)) {
    if (item.content === undefined) {
      others.push({ content: item.isLocked ? 'locked' : 'other', is: item.is })
      continue
    }
    const found = classifySnapshot(await readSnapshot(item.content))
    ;(found.content === 'other' ? others : snapshots).push(found)
  }
  const [newest] = snapshots.sort((a, b) => (b.savedAt ?? 0) - (a.savedAt ?? 0))
  const locked = others.find(({ content }) => content === 'locked')
  return newest ?? locked ?? others.at(-1) ?? { content: 'other', is: 'an empty archive' }
}

function classifySnapshot(snapshot: Snapshot): Found {
  const { problem, isOfConsul, isTruncated, inventory } = snapshot
  if (isOfConsul) return { content: 'other', is: problem }
  const time = snapshot.savedAt !== undefined && { savedAt: Date.parse(snapshot.savedAt) }
  if (problem !== undefined) {
    return { content: isTruncated ? 'truncated' : 'corrupt', is: problem, ...time }
  }
  return { content: 'valid', inventory, cluster: toClusterFacts(snapshot), ...time }
}

const asArchived = (tier: string): Found => ({ content: 'archived', is: describeArchived(tier) })

/** Marks a file that cannot be downloaded as `locked`, not as damaged. */
function asLocked(error: unknown): Found {
  if (isBug(error)) throw error
  if (error instanceof Archived) return asArchived(error.tier)
  return { content: 'locked', is: `not readable: ${getErrorMessage(error)}` }
}
