import {
  accessSync,
  constants,
  createReadStream,
  existsSync,
  globSync,
  lstatSync,
  realpathSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BackupSource, withSavedAt } from '../../cluster/snapshot/unpack.ts'
import { say } from '../../lib/say.ts'
import { WrongInput } from '../../lib/wrong-input.ts'

/** A file that has not grown for this long counts as complete. */
const QUIET_MS = 1000

/**
 * Lists the files below a folder, one file, a named pipe, or stdin for `-`. A file that is
 * still being written is left out, as in the listing of a bucket.
 * @throws {WrongInput} when there is no such file or folder
 * @throws when the folder cannot be read, or its only file is still being written
 */
export async function listLocalFiles(place: string): Promise<readonly BackupSource[]> {
  const pipe = { name: place, at: 0, bytes: undefined }
  if (place === '-') return [{ ...pipe, open: async () => process.stdin }]
  const stat = statIfExists(place)
  if (stat === undefined) throw new WrongInput(`there is no file or folder ${place}`)
  if (stat.isFile()) return dropGrowingFiles(toFileSource(place))
  if (!stat.isDirectory()) return [{ ...pipe, open: async () => createReadStream(place) }]
  accessSync(place, constants.R_OK | constants.X_OK) // to a glob, a forbidden folder is empty
  const files = await dropGrowingFiles(listPathsBelow(place).flatMap(toFileSource))
  return (await Array.fromAsync(files, withSavedAt)).filter(mayBeRead)
}

/** Rejects symlinks unless they lead to a plain snapshot: they could expose any local file. */
function mayBeRead({ name, savedAt }: BackupSource): boolean {
  const isLink = lstatSync(name, { throwIfNoEntry: false })?.isSymbolicLink()
  if (!isLink || savedAt !== undefined) return true
  say(
    `skipped ${JSON.stringify(name)}: the link leaves the folder, and its target is not a plain snapshot`,
  )
  return false
}

const statIfExists = (path: string) => statSync(path, { throwIfNoEntry: false })

/** Lists files, and links that leave the folder. Internal links (`latest.snap`) are duplicates. */
function listPathsBelow(folder: string): readonly string[] {
  const inside = join(realpathSync(folder), '/')
  const leadsOut = (link: string) => existsSync(link) && !realpathSync(link).startsWith(inside)
  return globSync('**', { cwd: folder, withFileTypes: true }).flatMap((entry) => {
    const path = join(entry.parentPath, entry.name)
    return entry.isFile() || (entry.isSymbolicLink() && leadsOut(path)) ? path : []
  })
}

async function dropGrowingFiles(files: readonly BackupSource[]): Promise<readonly BackupSource[]> {
  const fresh = new Set(files.filter(({ at }) => Math.abs(Date.now() - at) < QUIET_MS))
  if (fresh.size === 0) return files
  await sleep(QUIET_MS)
  const complete = files.filter(
    (file) => !fresh.has(file) || statIfExists(file.name)?.size === file.bytes,
  )
  if (complete.length > 0) return complete
  throw new Error(`${files[0]?.name} is still being written: run this again when the job has ended`)
}

/** Returns an empty list if the path is not a file, or has just been deleted. */
function toFileSource(path: string): readonly BackupSource[] {
  const stat = statIfExists(path)
  if (!stat?.isFile()) return []
  const open: BackupSource['open'] = async ({ firstBytes = Infinity } = {}) =>
    createReadStream(path, { end: firstBytes - 1 })
  const createdAt = Math.round(stat.birthtimeMs) || undefined
  return [{ name: path, path, at: stat.mtimeMs, createdAt, bytes: stat.size, open }]
}
