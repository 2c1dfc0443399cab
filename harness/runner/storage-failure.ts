/** What a run does when its files cannot be written. */

import { accessSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { say } from '../lib/say.ts'
import { DISK_FULL, ignoreReported, StorageFailed, store, watchStorage } from '../lib/storage.ts'
import { formatMs, seconds } from '../lib/time.ts'
import { pause } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Run } from '../report/read-run.ts'
import { writeReport } from '../report/report.ts'
import type { EventLog } from '../verdict/record/event-log.ts'

/** Ends a scenario at the first file of its record that cannot be written, and records why. */
export class RecordGuard implements Disposable {
  readonly #failed = new AbortController()
  /** Aborts with the failure. */
  readonly failed: AbortSignal = this.#failed.signal
  readonly #folder: string
  readonly #watches = new DisposableStack()
  #hasFailed = false

  constructor(folder: string, events: EventLog) {
    this.#folder = folder
    const onFailure = (failure: StorageFailed) => {
      if (this.#hasFailed) return
      this.#hasFailed = true
      // The event comes first, so that the record blames storage for all that the abort causes.
      events.add({ type: 'error', blame: 'host', kind: 'storage', message: failure.message })
      this.#failed.abort(failure)
    }
    this.#watches.use(watchStorage(folder, onFailure))
    // Writes to an open file succeed even after it was deleted.
    const check = () => Promise.try(() => this.requireRecord()).catch(ignoreReported)
    this.#watches.adopt(setInterval(check, 1000).unref(), clearInterval)
  }

  /** @throws {StorageFailed} if the record was deleted or moved */
  requireRecord(): void {
    const path = join(this.#folder, 'events.jsonl')
    store(path, () => accessSync(path))
  }

  [Symbol.dispose](): void {
    this.#watches.dispose()
  }
}

/** Another job of the host may fill its disk for a moment, such as with the layers of an image. */
const SPACE_WAIT_MS = seconds(30)

/**
 * Repeats a write while the disk is full. Use it only where no time is measured.
 * @param signal ends the wait
 * @throws {StorageFailed} if the disk stays full, and at once for any other failure
 */
export async function whenWritable<Result>(
  write: () => Result | Promise<Result>,
  signal?: AbortSignal,
): Promise<Result> {
  const endMs = performance.now() + SPACE_WAIT_MS
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await write()
    } catch (error) {
      const isFull = error instanceof StorageFailed && error.problem === DISK_FULL
      if (!isFull || signal?.aborted || performance.now() > endMs) throw error
      if (isFirst) say(`${error.message}. Waiting up to ${formatMs(SPACE_WAIT_MS)} for free space.`)
    }
    await pause(500, signal).catch(() => {})
  }
}

/** A handler for `catch`, where a run reads its own files. If they are invalid, the user's are not. */
export function blameStorage(error: unknown): never {
  if (!(error instanceof WrongInput)) throw error
  throw new Error(`the stored results were damaged during the run: ${error.message}`, {
    cause: error,
  })
}

/** Writes the reports of a run that this process has just ended, and returns the page's path. */
export const writeOwnReport = (run: Run, signal?: AbortSignal): Promise<string> =>
  whenWritable(() => writeReport(run), signal).catch((error) => {
    throw adviseOnStorage(error, run.folder, 'report')
  })

/** Returns an error. If it is a failure of storage, it names the command that uses what is left. */
export function adviseOnStorage(
  error: unknown,
  runFolder: string,
  command: 'report' | 'run --resume',
): unknown {
  if (!(error instanceof StorageFailed) || !existsSync(join(runFolder, 'run.json'))) return error
  return error.withHint(
    `What was recorded is kept. When the folder can be written again:\n  vault-drill ${command} ${runFolder}`,
  )
}
