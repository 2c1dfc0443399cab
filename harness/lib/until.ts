import { AsyncLocalStorage } from 'node:async_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { getErrorMessage, isBug } from './error-message.ts'
import { type ErrorReason, ExplainedError, splitMessage } from './explained-error.ts'
import { formatMs } from './time.ts'

export type Wait = {
  readonly withinMs: number
  /** The polling interval; 50 ms by default. */
  readonly everyMs?: number
  readonly signal?: AbortSignal | undefined
  readonly findObstacle?: FindObstacle | undefined
}

/** Returns the fact that keeps a wait from ever succeeding, or `undefined` while it still could. */
export type FindObstacle = () => Promise<string | undefined>

/** Looking for an obstacle takes more of the host's time than most probes do. */
const OBSTACLE_EVERY_MS = 1000

/** Longer than the usual hold time, so that a healthy drill announces nothing. */
const LONG_WAIT_MS = 4000

const longWaits = new AsyncLocalStorage<(what: string) => void>()

/** Runs `work`, and calls back once for each of its waits that takes some seconds. */
export async function announceLongWaits<T>(
  announce: (what: string) => void,
  work: () => T | Promise<T>,
): Promise<T> {
  // A wait in the background may outlast the work.
  let isWorking = true
  try {
    return await longWaits.run((what) => isWorking && announce(what), work)
  } finally {
    isWorking = false
  }
}

/**
 * Polls `probe` until it returns, and returns its result. While the condition does not hold, `probe`
 * throws what it observed: `throw new NotYet('it is sealed')`. Any other error is retried too, except
 * for programming errors, which are thrown immediately.
 * @throws {WaitTimeoutError} on timeout, with the last observation
 * @throws {HopelessWait} as soon as `findObstacle` returns a fact
 */
export async function until<T>(
  what: string,
  probe: () => T | Promise<T>,
  { withinMs, everyMs = 50, signal, findObstacle }: Wait,
): Promise<T> {
  const startMs = performance.now()
  let nextLookMs = 0
  let announce = longWaits.getStore()
  while (true) {
    signal?.throwIfAborted()
    try {
      return await probe()
    } catch (error) {
      if (isBug(error)) throw error
      signal?.throwIfAborted()
      const waitedMs = performance.now() - startMs
      if (findObstacle && waitedMs >= Math.min(nextLookMs, withinMs)) {
        nextLookMs = waitedMs + OBSTACLE_EVERY_MS
        const obstacle = await findObstacle()
        if (obstacle !== undefined) throw new HopelessWait(obstacle, waitedMs, error)
      }
      if (waitedMs >= withinMs) throw new WaitTimeoutError(what, waitedMs, error)
      if (waitedMs >= LONG_WAIT_MS) {
        announce?.(what)
        announce = undefined
      }
    }
    await pause(everyMs, signal)
  }
}

/**
 * Sleeps for `ms` milliseconds.
 * @throws the reason of `signal`, as soon as it aborts
 */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await sleep(ms, undefined, { signal }).catch((error) => {
    throw signal?.aborted ? signal.reason : error
  })
}

/**
 * Thrown by a probe whose condition does not hold yet. The message says what was observed instead.
 * @example
 * await drill.until('three voters', async () => {
 *   const voters = await drill.cluster.voters()
 *   if (voters.length < 3) throw new NotYet(`${voters.length} voters`)
 *   return voters
 * })
 */
export class NotYet extends Error {
  override readonly name = 'NotYet'
}

export class TimedOut extends ExplainedError {
  override readonly name: string = 'TimedOut'
}

export class WaitTimeoutError extends TimedOut {
  override readonly name: string = 'WaitTimeoutError'
  readonly waitedMs: number
  constructor(what: string, waitedMs: number, cause: unknown) {
    const { because: seen, output } = splitMessage(getErrorMessage(cause))
    const because = `waited ${formatMs(waitedMs)} for "${what}"`
    super({ because, explanation: [`last seen: ${seen}`], output }, { cause, separator: '; ' })
    this.waitedMs = Math.round(waitedMs)
  }
}

/** A wait that no further time could satisfy. Its message is the fact that shows this. */
export class HopelessWait extends WaitTimeoutError {
  override readonly name = 'HopelessWait'
  constructor(obstacle: string, waitedMs: number, cause: unknown) {
    super('', waitedMs, cause)
    this.message = obstacle
  }

  override get reason(): ErrorReason {
    return { because: this.message }
  }
}

/** A handler for `catch` that ignores the timeout of a wait, and throws any other error. */
export function ignoreTimeout(error: unknown): void {
  if (!(error instanceof WaitTimeoutError)) throw error
}

/** Returns the last observation of a wait that timed out, or the message of any other error. */
export function describeLastSeen(error: unknown): string {
  const seen = getErrorMessage(error instanceof WaitTimeoutError ? error.cause : error)
  return error instanceof HopelessWait ? `${seen}; ${error.message}` : seen
}

/** Waits like {@link until}. Returns `undefined` on success, and the last observation on timeout. */
export async function findLastingProblem(probe: () => unknown, wait: Wait) {
  try {
    await until('the probe succeeds', probe, wait)
    return undefined
  } catch (error) {
    if (error instanceof WaitTimeoutError) return describeLastSeen(error)
    throw error
  }
}
