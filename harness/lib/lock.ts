import { accessSync, constants, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { DatabaseSync } from 'node:sqlite'

/**
 * Takes an exclusive file lock, and returns the function that releases it; `undefined` if another
 * process holds it. The file is created, and removed afterwards unless `isKept`. The kernel releases
 * the lock when the process dies. Node has no flock, so this uses SQLite.
 */
export function lockFile(path: string, { isKept = false } = {}): (() => void) | undefined {
  accessSync(dirname(path), constants.W_OK) // SQLite would not say which file it cannot open
  const database = new DatabaseSync(path, { timeout: 0 })
  try {
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE')
  } catch (error) {
    database.close()
    if (/locked/.test((error as Error).message)) return undefined
    throw error
  }
  const unlock = () => {
    try {
      if (locks.delete(unlock) && !isKept) rmSync(path, { force: true })
    } catch {
      // The folder has become read-only. A file that is left behind locks nothing.
    }
    database.close()
  }
  locks.add(unlock)
  return unlock
}

const locks = new Set<() => void>()
process.on('exit', () => {
  for (const unlock of locks) unlock()
})
