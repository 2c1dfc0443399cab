import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { lockFile } from '../lock.ts'
import { STATE } from '../state-folder.ts'
import { hours } from '../time.ts'
import { NotYet, until } from '../until.ts'

const LOCKS = join(STATE, 'locks')

/** Waits for a lock that all users of the state folder share. Returns the unlock function. */
export async function lockBuild(name: string, onWait?: () => void, signal?: AbortSignal) {
  mkdirSync(LOCKS, { recursive: true })
  const path = join(LOCKS, name.replace(/\W/g, '-'))
  // Keep the lock file after unlocking, because another process may be waiting on it.
  const lock = () => lockFile(path, { isKept: true })
  const unlock = lock()
  if (unlock !== undefined) return unlock
  onWait?.()
  const tryLock = () => {
    const free = lock()
    if (free === undefined) throw new NotYet('the build is still running')
    return free
  }
  const wait = { withinMs: hours(1), everyMs: 500, signal }
  return until(`end of another build of ${name}`, tryLock, wait)
}
