/**
 * Every file of a run is written through {@link store}. So the run learns of each failed write,
 * whichever code has made it, and whatever that code does with the error.
 */

import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs'
import { constants as system } from 'node:os'
import { dirname, resolve, sep } from 'node:path'
import { getSystemErrorMessage } from 'node:util'
import { ExplainedError } from './explained-error.ts'

/** A file of the results cannot be written. That says nothing about the cluster or the user's files. */
export class StorageFailed extends ExplainedError {
  override readonly name = 'StorageFailed'
  readonly exitCode = 10
  readonly path: string
  readonly problem: string

  constructor(path: string, problem: string, options: ErrorOptions & { hint?: string } = {}) {
    super({ because: `${path} cannot be written: ${problem}`, hint: options.hint }, options)
    this.path = path
    this.problem = problem
  }

  /** Returns the same failure, with what to do about it. */
  withHint(hint: string): StorageFailed {
    return new StorageFailed(this.path, this.problem, { hint, cause: this.cause })
  }
}

export const DISK_FULL = 'the disk is full'

/** The errors that Node names unclearly. It has no text at all for a quota. */
const PROBLEMS: Readonly<Record<number, string>> = {
  [system.errno.ENOSPC]: DISK_FULL,
  [system.errno.EDQUOT]: DISK_FULL,
  [system.errno.ENOENT]: 'it or its folder does not exist',
}

/**
 * Calls a function that writes to `path`, and returns its result.
 * @throws {StorageFailed} for an error of the operating system, after {@link reportFailure}
 */
export function store<Result>(path: string, write: () => Result): Result {
  try {
    return write()
  } catch (cause) {
    return failToStore(path, cause)
  }
}

/** Throws the error of a write to `path`, as {@link store} does. */
export function failToStore(path: string, cause: unknown): never {
  const { errno } = cause as NodeJS.ErrnoException
  if (errno === undefined) throw cause
  const problem = PROBLEMS[-errno] ?? getSystemErrorMessage(errno)
  throw reportFailure(new StorageFailed(path, problem, { cause }))
}

/** Creates a folder with its parents. Returns false if it exists. @throws {StorageFailed} */
export const createFolder = (path: string): boolean =>
  store(path, () => {
    // On a read-only file system, a recursive mkdir fails with "no such file or directory".
    let parent = resolve(path)
    while (!existsSync(parent)) parent = dirname(parent)
    if (parent !== resolve(path) && statSync(parent).isDirectory())
      accessSync(parent, constants.W_OK)
    return mkdirSync(path, { recursive: true }) !== undefined
  })

const watches = new Set<{ folder: string; onFailure: (failure: StorageFailed) => void }>()

/** Calls `onFailure` for each write of this process below a folder that fails. */
export function watchStorage(
  folder: string,
  onFailure: (failure: StorageFailed) => void,
): Disposable {
  const watch = { folder: resolve(folder) + sep, onFailure }
  watches.add(watch)
  return { [Symbol.dispose]: () => watches.delete(watch) }
}

const findWatches = (path: string) =>
  [...watches].filter(({ folder }) => resolve(path).startsWith(folder))

/** Passes a failure to those who watch its folder, and returns it. */
export function reportFailure(failure: StorageFailed): StorageFailed {
  for (const { onFailure } of findWatches(failure.path)) onFailure(failure)
  return failure
}

/** Rethrows an error, unless it is a failed write that a watch of its folder has got. */
export function ignoreReported(error: unknown): void {
  if (!(error instanceof StorageFailed && findWatches(error.path).length > 0)) throw error
}
