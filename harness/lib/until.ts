import { setTimeout as sleep } from 'node:timers/promises'
import { formatMs } from './time.ts'

export type Wait = {
  readonly withinMs: number
  /** Pause between two looks; 50 ms unless given. */
  readonly everyMs?: number
  readonly signal?: AbortSignal | undefined
}

/**
 * Calls `look` again and again until it returns a value, and returns that. While the fact is not
 * there, `look` throws what it saw instead: `throw new NotYet('it is sealed')`. Any other error
 * counts the same, except for programming errors, which are thrown at once.
 * @throws {NeverHappened} when the time is over, with what was seen last.
 */
export async function until<T>(
  what: string,
  look: () => T | Promise<T>,
  { withinMs, everyMs = 50, signal }: Wait,
): Promise<T> {
  const startMs = performance.now()
  while (true) {
    signal?.throwIfAborted()
    try {
      return await look()
    } catch (error) {
      if (isBug(error)) throw error
      signal?.throwIfAborted()
      const waitedMs = performance.now() - startMs
      if (waitedMs >= withinMs) throw new NeverHappened(what, waitedMs, error)
    }
    await pause(everyMs, signal)
  }
}

/** Waits, and ends early with the signal's own reason. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  try {
    await sleep(ms, undefined, signal === undefined ? {} : { signal })
  } catch (error) {
    signal?.throwIfAborted()
    throw error
  }
}

/** The awaited fact is not there yet. The message says what was seen instead. */
export class NotYet extends Error {
  override readonly name = 'NotYet'
}

/** A time limit has passed. */
export class TimedOut extends Error {
  override readonly name: string = 'TimedOut'
}

export class NeverHappened extends TimedOut {
  override readonly name = 'NeverHappened'
  constructor(what: string, waitedMs: number, cause: unknown) {
    const seen = cause instanceof Error ? cause.message : String(cause)
    super(`waited ${formatMs(waitedMs)} for "${what}"; last seen: ${seen}`, { cause })
  }
}

/** What was seen last, if the error says that a wait was over. Else its message. */
export const lastSeen = (error: unknown): string =>
  messageOf(error instanceof NeverHappened ? error.cause : error)

/** A programming error: waiting does not help, and it says nothing about the cluster. */
export function isBug(error: unknown): boolean {
  return (
    error instanceof ReferenceError ||
    error instanceof SyntaxError ||
    (error instanceof TypeError && error.cause === undefined) ||
    (error instanceof Error && error.name === 'AssertionError')
  )
}

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error)
