import { randomInt } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { type BackupSource, withSavedAt } from '../cluster/snapshot/unpack.ts'
import { type Backup, findNewestBackup, isNamedLike } from './find-backup.ts'
import { type LocationOptions, listLocation } from './locations/locations.ts'
import { Archived } from './locations/store-failed.ts'
import type { Choice } from './record/expectations.ts'

export type ChosenBackup = Backup & { readonly choice: Choice }

type Options = LocationOptions & {
  readonly isRandom?: boolean
  /** The location is from the command line, not from the project file. */
  readonly isNamed?: boolean
}

/**
 * Returns the newest backup of a location, or with `isRandom` a random older one.
 * @param folder receives downloaded and unpacked files
 * @throws with a hint, if there is no such backup
 */
export async function chooseBackup(
  place: string,
  folder: string,
  { isRandom, isNamed, ...access }: Options = {},
): Promise<ChosenBackup> {
  const all = await dateLastUploads(await listLocation(place, access))
  const newest = await findNewestBackup(all, place, folder)
  const { source: newestSource, snapshot } = newest
  if (!isRandom) {
    const kind = isNamed && newestSource.name === place ? 'named' : 'newest'
    return { ...newest, choice: { kind } }
  }
  // Damaged files of the same backup job are candidates too, so that `--random` can detect them.
  const isBackup = (source: BackupSource) =>
    source.savedAt !== undefined || isNamedLike(newestSource, source)
  const isNewest = (source: BackupSource) =>
    source === newestSource ||
    (source.savedAt !== undefined && source.savedAt === newestSource.savedAt) ||
    (source.digest !== undefined && source.digest === newestSource.digest)
  const older = all.filter((source) => !isNewest(source) && isBackup(source))
  const readable = older.filter(({ archivedIn }) => archivedIn === undefined)
  const chosen = await drawReadable(readable)
  if (chosen === undefined) {
    const why = older.length > 0 ? `: all ${older.length} are archived` : ''
    throw new Error(`${place} has no older backup for --random${why}`)
  }
  const damaged = snapshot.problem ? [{ name: newest.name, is: snapshot.problem }] : []
  return {
    ...(await findNewestBackup([chosen], chosen.name, folder)),
    damaged: [...damaged, ...newest.damaged],
    choice: { kind: 'random', of: readable.length },
  }
}

/** Draws a file at random. One that turns out to be archived is removed from `sources`. */
async function drawReadable(sources: BackupSource[]): Promise<BackupSource | undefined> {
  while (sources.length > 0) {
    const i = randomInt(sources.length)
    const read = sources[i]?.open({ firstBytes: 1 }).then(buffer)
    if (!((await read?.catch((error) => error)) instanceof Archived)) return sources[i]
    sources.splice(i, 1)
  }
  return undefined
}

const PARALLEL_READS = 16

/**
 * Reads the snapshot time (`savedAt`) of a bucket's latest uploads, because the last upload may be
 * a copy of an old snapshot. Stops at files uploaded before the newest snapshot time so far.
 * @param sources sorted by upload time, newest first
 */
export async function dateLastUploads(
  sources: readonly BackupSource[],
): Promise<readonly BackupSource[]> {
  const isOfStore = sources.length > 1 && sources.every(({ path }) => path === undefined)
  if (!isOfStore) return sources
  const dated: BackupSource[] = []
  let newest = 0
  do {
    const next = sources.slice(dated.length, dated.length + PARALLEL_READS)
    const read = await Promise.all(next.map(withSavedAt))
    dated.push(...read)
    newest = Math.max(newest, ...read.map(({ savedAt = 0 }) => savedAt))
    // Stop if no snapshot time was found, as with archives and encrypted files.
  } while (newest > 0 && (sources[dated.length]?.at ?? 0) > newest)
  return [...dated, ...sources.slice(dated.length)]
}
