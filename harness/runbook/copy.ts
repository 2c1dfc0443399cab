/** Copies the folder of a procedure to a host. `files.decide.ts` has the rules for what is left out. */

import { type Dirent, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { formatBytes } from '../lib/bytes.ts'
import { count } from '../lib/count.ts'
import { type File, HOME } from '../lib/files.ts'
import { INPUT_LIMITS } from '../lib/input-limits.ts'
import { sum } from '../lib/sum.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { isLeftOutName } from './files.decide.ts'

/** A file that is copied to `~/runbook`, without its content. */
export type CopiedFile = Required<Pick<File, 'mode' | 'mtime'>> & {
  readonly folder: string
  /** The path below `folder`. */
  readonly path: string
  readonly bytes: number
}

/** Lists the files that are copied from a folder. It reads none of them. */
export function listCopiedFiles(folder: string): readonly CopiedFile[] {
  const files: CopiedFile[] = []
  const visit = (below: string): void => {
    for (const entry of listEntries(join(folder, below))) {
      const path = join(below, entry.name)
      if (files.length > INPUT_LIMITS.folderFiles || isLeftOutName(entry.name)) continue
      if (entry.isDirectory()) visit(path)
      else files.push(...describeIfCopied(folder, path))
    }
  }
  visit('')
  return files
}

/** Lists a folder. One that cannot be read, such as a container's volume, counts as empty. */
export function listEntries(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    return []
  }
}

/** Returns the file, or nothing if it is left out. */
export function describeIfCopied(folder: string, path: string): readonly CopiedFile[] {
  if (isLeftOutName(basename(path)) || !existsSync(join(folder, path))) return []
  const stats = statSync(join(folder, path))
  if (!stats.isFile() || stats.size > INPUT_LIMITS.copiedFileBytes) return []
  return [{ folder, path, bytes: stats.size, mode: stats.mode & 0o777, mtime: stats.mtime }]
}

/** Lists the files that are copied from a folder. @throws {WrongInput} if they are past a limit */
export function planCopy(folder: string): readonly CopiedFile[] {
  const files = listCopiedFiles(folder)
  checkFolderSize(
    folder,
    files,
    'move the project file and the procedures into a folder of their own',
  )
  return files
}

type Sizes = readonly Pick<CopiedFile, 'path' | 'bytes'>[]

/** @throws {WrongInput} with the folder's size and its largest part, if it is past a limit */
export function checkFolderSize(folder: string, files: Sizes, wayOut: string): void {
  const { folderBytes, folderFiles } = INPUT_LIMITS
  const hasTooMany = files.length > folderFiles
  const measure = (some: Sizes) => (hasTooMany ? some.length : sum(some.map(({ bytes }) => bytes)))
  if (!hasTooMany && measure(files) <= folderBytes) return
  const [largest] = [...Map.groupBy(files, ({ path }) => path.replace(/\/.*/s, '/'))]
    .map(([name, some]) => ({ name, size: measure(some) }))
    .toSorted((a, b) => b.size - a.size)
  const format = hasTooMany ? (size: number) => count(size, 'file') : formatBytes
  const size = hasTooMany ? 'too many files' : format(measure(files))
  throw new WrongInput(
    `the folder ${resolve(folder)} has ${size} to copy into the sandbox, and the limit is ${format(hasTooMany ? folderFiles : folderBytes)}. Its largest part is ${largest?.name} (${format(largest?.size ?? 0)}). Move that part out, or ${wayOut}`,
  )
}

/** Returns the path of a copied file on a host. */
export const locateCopy = ({ path }: CopiedFile): string => `${HOME}/runbook/${path}`

const BATCH = { bytes: 16e6, files: 2000 }

/** Reads the files, and passes them to `put` in batches, so that a large folder needs little memory. */
export async function copyFiles(
  files: readonly CopiedFile[],
  put: (batch: readonly File[]) => Promise<void>,
): Promise<void> {
  let batch: File[] = []
  let batchBytes = 0
  for (const [i, file] of files.entries()) {
    const { folder, path, mode, mtime, bytes } = file
    batch.push({ path: locateCopy(file), content: readFileSync(join(folder, path)), mode, mtime })
    batchBytes += bytes
    if (batchBytes < BATCH.bytes && batch.length < BATCH.files && i < files.length - 1) continue
    await put(batch)
    batch = []
    batchBytes = 0
  }
}
