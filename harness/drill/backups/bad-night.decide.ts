import { basename } from 'node:path/posix'
import { count } from '../../lib/count.ts'
import { formatMs } from '../../lib/time.ts'
import { Unchecked } from '../checks/check.ts'
import type { ReadFile } from './read-backups.ts'

/** A run of the backup job while the servers refuse snapshots. */
export type BadNight = {
  readonly begunMs: number
  readonly ending: 'error' | 'success' | { readonly stoppedAfterMs: number }
  /** How many snapshot requests the servers have refused. */
  readonly refusals: number
  /** The files of the backup location. */
  readonly before: readonly ReadFile[]
  readonly after: readonly ReadFile[]
}

/**
 * Checks that the job has reported its failure, has stored nothing invalid, and has kept each backup.
 * @throws with all that is wrong, or {@link Unchecked} if the refusal has not reached the job
 */
export function checkBadNight({ begunMs, ending, refusals, before, after }: BadNight): string {
  const earlier = before.filter(({ backup }) => backup !== undefined)
  if (earlier.length === 0) throw new Unchecked('the job has stored no backup before')
  const written = after.filter(
    (is) => !before.some(({ name, atSeconds }) => name === is.name && atSeconds === is.atSeconds),
  )
  // A snapshot has its time in whole seconds.
  const isNew = ({ backup, savedAtMs = 0 }: ReadFile) =>
    savedAtMs > begunMs - 1000 && !earlier.some((each) => each.backup === backup)
  if (written.some(isNew)) throw new Unchecked('the job got a snapshot in spite of the refusal')
  const unseen = new Unchecked('no server logged a snapshot request of the job')
  // An encrypted file has no time, and may be a new backup.
  if (refusals === 0 && written.some(({ backup }) => backup !== undefined)) throw unseen

  // Logs, locks and temporary files are no backups, and no restore takes them for one.
  const kinds = new Set(earlier.map(nameKind))
  const invalid = written.find((file) => file.backup === undefined && kinds.has(nameKind(file)))
  const lost = listLost(earlier, after)
  const problems = [
    ending === 'success' && refusals !== 0 && 'it ended without an error',
    lost[0] &&
      `it destroyed ${count(lost.length, 'earlier backup')}, such as ${lost[0].name}, although it had no new one`,
    invalid && `it stored ${invalid.name}, which is ${invalid.is}`,
  ].filter(Boolean)
  if (problems.length > 0) throw new Error(problems.join('; '))
  if (refusals === 0) throw unseen
  const end =
    typeof ending === 'string'
      ? 'it ended with an error'
      : `it was still trying after ${formatMs(ending.stoppedAfterMs)}, and was stopped`
  return `${end}, and kept ${count(earlier.length, 'earlier backup')}`
}

/** Returns the extensions of a file, such as `.snap.gz`, or else its name without the numbers. */
const nameKind = ({ path }: ReadFile): string =>
  /(\.[a-z]\w*)+$/.exec(basename(path))?.[0] ?? basename(path).replaceAll(/\d+/g, '')

/** Lists the backups that are gone. A renamed one is not, and several files may hold the same one. */
function listLost(earlier: readonly ReadFile[], after: readonly ReadFile[]): readonly ReadFile[] {
  const isSame = (one: ReadFile, other: ReadFile) =>
    one.name === other.name && one.backup === other.backup
  const moved = after.filter((is) => !earlier.some((was) => isSame(was, is)))
  return earlier.filter((was) => {
    if (after.some((is) => isSame(was, is))) return false
    const at = moved.findIndex(({ backup }) => backup === was.backup)
    if (at !== -1) moved.splice(at, 1)
    return at === -1
  })
}
