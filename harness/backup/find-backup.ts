import { createHash } from 'node:crypto'
import { createReadStream, statSync } from 'node:fs'
import { basename } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import {
  DATA_FOLDER,
  isDataFolderFile,
  PACK_AGAIN,
  SNAPSHOT_NAME,
} from '../cluster/snapshot/file-kinds.ts'
import { describeNonSnapshot, readSnapshot, type Snapshot } from '../cluster/snapshot/snapshot.ts'
import {
  type BackupSource,
  isIoError,
  save,
  type UnpackedItem,
  unpackSource,
} from '../cluster/snapshot/unpack.ts'
import { Archived, describeArchived } from './locations/store-failed.ts'
import { getNamePattern } from './record/listing.ts'

export type Backup = {
  /** A path, `s3://bucket/key`, or `backup.zip: vault.db` for a file in an archive. */
  readonly name: string
  /** `snapshot.problem` is set if the backup is damaged, or is not a snapshot. */
  readonly snapshot: Snapshot
  /** The local snapshot file. Unset if the backup contains none. */
  readonly file?: { readonly path: string; readonly bytes: number; readonly sha256: string }
  /** Files that are not backups, and what they are. */
  readonly skipped: readonly OtherFile[]
  /** Newer backups that are damaged. */
  readonly damaged: readonly Other[]
  readonly source: BackupSource
}

type Other = { readonly name: string; readonly is: string }
type OtherFile = Other & { readonly source: BackupSource; readonly isLocked: boolean }

/** Backup formats that are whole folders: a marker file, a description, and how to extract. */
const FOLDERS: readonly (readonly [file: RegExp, is: string, command: string])[] = [
  [/\/snapshots\/[0-9a-f]{64}$/, 'a repository of restic', 'restic dump latest FILE'],
  [/\/hints\.\d+$/, 'a repository of borg', 'borg extract --stdout REPOSITORY::ARCHIVE FILE'],
  [/\/SHA256SUMS\.sealed$/, 'an unpacked snapshot', PACK_AGAIN.replace('NEW', '-')],
]

/** After this many files without a snapshot, the search ends. */
const MAX_SEARCHED_FILES = 200

/**
 * Finds the newest snapshot, valid or damaged, also in archives. Other files are skipped. But a
 * newer file with a similar name is a backup that failed.
 * @param all the files of `place`, the newest one first
 * @param folder receives downloaded and unpacked files
 * @throws when the backup cannot be examined, such as an encrypted one. The message says what to do.
 */
export async function findNewestBackup(
  all: readonly BackupSource[],
  place: string,
  folder: string,
): Promise<Backup> {
  if (all.length === 0) return describeEmptyLocation(place)
  // Prefer the timestamps stored in the snapshots, because copying changes modification times.
  const newest = all.reduce((latest, { savedAt = 0 }) => Math.max(latest, savedAt), 0)
  const wanted = all.filter(({ savedAt = newest }) => savedAt === newest)
  const sources = wanted.filter(({ savedAt }, i) => savedAt !== undefined || i < MAX_SEARCHED_FILES)
  const skipped: OtherFile[] = []
  let ofConsul: string | undefined
  for (const source of sortLaterNamesFirst(sources)) {
    const found: Backup[] = []
    for await (const item of unpackIfReadable(source, folder)) {
      if (item.content === undefined) skipped.push({ ...item, source })
      else {
        const isPlain = source.path !== undefined && !item.isPacked
        const read = isPlain
          ? await readFile(source.path)
          : await save(item.content, folder).then(readFile).catch(reportTruncated(source))
        if (read.snapshot.isOfConsul) ofConsul ??= item.name
        else found.push({ name: item.name, ...read, skipped, damaged: [], source })
      }
    }
    const [backup] = found.sort((a, b) => savedAt(b) - savedAt(a))
    const failed = backup && skipped.find((other) => isNamedLike(source, other.source, other.name))
    if (failed) return describeFailedBackup(failed, skipped, backup)
    if (backup) return { ...backup, damaged: listDamagedFiles(backup, found) }
  }
  if (ofConsul !== undefined) {
    throw new Error(
      `${ofConsul} is a snapshot of Consul or Nomad. If your Vault keeps its data there, restore it there, and start a Vault on it`,
    )
  }
  const [first] = skipped
  if (first === undefined) throw new Error(`there is no file in ${place}`)
  if (all.some(({ name }) => isDataFolderFile(name))) throw new Error(`${place} has ${DATA_FOLDER}`)
  const [, is, command] = FOLDERS.find(([file]) => all.some(({ name }) => file.test(name))) ?? []
  if (is !== undefined)
    throw new Error(`${place} is ${is}: ${command} | vault-drill snapshot test -`)
  if (wanted.length > sources.length && !first.source.archivedIn) {
    throw new Error(
      `none of the ${MAX_SEARCHED_FILES} newest files in ${place} is a backup: name the file, or a folder that has only backups`,
    )
  }
  return describeFailedBackup(skipped.find(({ isLocked }) => isLocked) ?? first, skipped)
}

/** Tries even a file in an archive tier, because somebody may have retrieved it. */
async function* unpackIfReadable(
  source: BackupSource,
  folder: string,
): AsyncGenerator<UnpackedItem> {
  try {
    yield* unpackSource(source, folder)
  } catch (error) {
    if (!(error instanceof Archived)) throw error
    yield {
      name: source.name,
      is: describeArchived(source.archivedIn ?? error.tier),
      isLocked: false,
    }
  }
}

/** An empty location is a failed backup, so that its test leaves a record for the audit report. */
const describeEmptyLocation = (name: string): Backup => ({
  name,
  snapshot: describeNonSnapshot('missing, because the location has no readable file'),
  skipped: [],
  damaged: [],
  source: { name, at: 0, bytes: 0, open: async () => Readable.from([]) },
})

/** Moves undated files to the front if their names have a later date than the newest snapshot's. */
function sortLaterNamesFirst(sources: readonly BackupSource[]): readonly BackupSource[] {
  const { name: newest = '' } = sources.find(({ savedAt }) => savedAt !== undefined) ?? {}
  if (!/20\d\d-?[01]\d-?[0-3]\d/.test(newest)) return sources
  const pattern = (name: string) => name.replace(/\d/g, '#')
  const isLater = ({ name, savedAt }: BackupSource) =>
    savedAt === undefined && pattern(name) === pattern(newest) && name > newest
  return sources.toSorted((a, b) => Number(isLater(b)) - Number(isLater(a)))
}

/** Lists skipped files that are named like snapshots, and damaged archive members of unknown age. */
function listDamagedFiles(backup: Backup, found: readonly Backup[]): readonly Other[] {
  const files = backup.skipped.filter(({ name, isLocked }) => !isLocked && SNAPSHOT_NAME.test(name))
  const members = found.flatMap(({ name, snapshot: { problem, savedAt } }) =>
    problem && !savedAt && name !== backup.name ? [{ name, is: problem }] : [],
  )
  return [...files, ...members].map(({ name, is }) => ({ name, is }))
}

/** Returns an error handler that reports a failure to unpack a file as a damaged backup. */
const reportTruncated =
  ({ bytes }: BackupSource) =>
  (error: Error): Pick<Backup, 'snapshot' | 'file'> => {
    // Do not blame the backup for an I/O error, or for a pipe, whose writer may have failed.
    if (bytes === undefined || isIoError(error)) throw error
    return { snapshot: describeNonSnapshot(`truncated or damaged: ${error.message}`) }
  }

async function readFile(path: string): Promise<Pick<Backup, 'snapshot' | 'file'>> {
  const hash = createHash('sha256')
  await pipeline(createReadStream(path), hash)
  const file = { path, bytes: statSync(path).size, sha256: hash.digest('hex') }
  return { snapshot: await readSnapshot(createReadStream(path)), file }
}

const savedAt = ({ snapshot }: Pick<Backup, 'snapshot'>): number =>
  Date.parse(snapshot.savedAt ?? '') || 0

/**
 * Whether the names of two files suggest the same backup job: `mon.snap` and `tue.snap`, or
 * `vault-1.gz` and `vault-2.gz`. The names of archives may differ only in their dates.
 * @param name the name of a member, if `source` is an archive
 */
export function isNamedLike(backup: BackupSource, source: BackupSource, name = source.name) {
  const mask = (file: BackupSource) => getNamePattern({ name: basename(file.name) })
  const [one, other] = [mask(backup), mask(source)]
  const ending = (file: string) => file.slice(file.indexOf('.'))
  // Unrelated files may share an extension such as `.gz`, so their first words must match too.
  const owner = (file: string) => /^[a-z]{4,}/i.exec(file)?.[0]
  const isSameJob =
    ending(one) === ending(other) && (/snap/.test(ending(one)) || owner(one) === owner(other))
  return source !== backup && (one === other || (name === source.name && isSameJob))
}

/** Describes a backup without a snapshot. @param like an older backup of the same job */
function describeFailedBackup(
  other: OtherFile,
  skipped: readonly OtherFile[],
  like?: Backup,
): Backup {
  const { name, is, source, isLocked } = other
  if (isLocked) throw new Error(`${name} is ${is}`)
  const inside = skipped.filter((each) => each.source === source)
  const problem =
    inside.find((each) => each.name === source.name)?.is ??
    `an archive without a snapshot (${inside.map((each) => each.name).join(', ')})`
  return {
    name: source.name,
    snapshot: { ...describeNonSnapshot(problem), product: like?.snapshot.product },
    skipped: skipped.filter((each) => each.source !== source),
    damaged: [],
    source,
  }
}
