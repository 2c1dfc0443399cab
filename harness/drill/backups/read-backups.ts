import { createHash } from 'node:crypto'
import type { StoredFile } from '../../cluster/backup-store.ts'
import { hasSnapshotSize } from '../../cluster/backups.ts'
import { inNewFolder, unpackSource } from '../../cluster/snapshot/unpack.ts'
import { describeUnreadable } from '../checks/postconditions/backups.decide.ts'
import { readAndHash } from '../checks/unseen-restores.ts'

/** What a file in the backup location holds. */
export type ReadFile = Pick<StoredFile, 'name' | 'path' | 'atSeconds'> & {
  /** Identifies the backup in the file, even after it is renamed or compressed. Unset if there is none. */
  readonly backup?: string
  /** What the file is, if it has no backup. */
  readonly is?: string
  /** When the snapshot was saved, in Unix milliseconds. Unset if the file is encrypted or archived. */
  readonly savedAtMs?: number
}

/** Returns a function that reads files. It does not read a file again while that file is unchanged. */
export function createFileReader(): (files: readonly StoredFile[]) => Promise<readonly ReadFile[]> {
  const known = new Map<string, Promise<ReadFile>>()
  const readOnce = (file: StoredFile) => {
    const key = JSON.stringify([file.name, file.atSeconds, file.bytes])
    const read = known.get(key) ?? readFile(file)
    known.set(key, read)
    return read
  }
  return (files) => Promise.all(files.map(readOnce))
}

const readFile = (file: StoredFile): Promise<ReadFile> =>
  inNewFolder(async (folder) => {
    const { name, path, atSeconds, bytes, archivedIn } = file
    const about = { name, path, atSeconds }
    if (archivedIn !== undefined) {
      const backup = `${name} ${atSeconds}`
      return { ...about, ...(hasSnapshotSize(file) ? { backup } : { is: `only ${bytes} bytes` }) }
    }
    let is = 'an empty archive'
    for await (const item of unpackSource(file, folder)) {
      if (item.content) {
        const { problem, sha256, savedAt = '' } = await readAndHash(item.content)
        if (problem === undefined) {
          return { ...about, backup: sha256, savedAtMs: Date.parse(savedAt) }
        }
        is = problem
      } else if (describeUnreadable(item, file).isLocked) {
        return { ...about, backup: await hashFile(file) }
      } else {
        is = describeUnreadable(item, file).is ?? is
      }
    }
    return { ...about, is }
  })

async function hashFile(file: StoredFile): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of await file.open()) hash.update(chunk)
  return hash.digest('hex')
}
