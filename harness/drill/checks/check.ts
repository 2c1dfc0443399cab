import type { Cluster } from '../../cluster/cluster.ts'
import { isBug } from '../../lib/error-message.ts'
import { RequestFailed } from '../../lib/http.ts'
import { describeLastSeen, HopelessWait, WaitTimeoutError } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { CheckResult } from '../../verdict/record/record.ts'

/** An expectation about the cluster, which `title` states. */
export type Check = Pick<CheckResult, 'kind' | 'id' | 'title' | 'procedure' | 'fault'> & {
  /**
   * Inspects the cluster. If the check passes, returns the evidence as text.
   * @throws {Unchecked} if the result is unknown. Any other error fails the check.
   */
  readonly observe: (signal: AbortSignal) => Promise<string>
}

/** Thrown when a check cannot determine whether it has passed or failed. */
export class Unchecked extends Error {
  override readonly name = 'Unchecked'
}

export type CheckScope = {
  readonly cluster: Pick<Cluster, 'isPlatformError'>
  readonly events: Pick<EventLog, 'add'>
  readonly signal: AbortSignal
}

/**
 * Runs a check, and records and returns its result.
 * @throws after an abort, a bug or a platform error, which say nothing about the cluster
 */
export async function runCheck(
  { observe, ...about }: Check,
  { cluster, events, signal }: CheckScope,
): Promise<CheckResult> {
  signal.throwIfAborted()
  const startMs = performance.now()
  let result: CheckResult
  try {
    result = { ...about, outcome: 'met', saw: await observe(signal) }
  } catch (error) {
    signal.throwIfAborted()
    if (isBug(error) || cluster.isPlatformError(error)) throw error
    const outcome = error instanceof Unchecked ? 'not-checked' : 'missed'
    result = { ...about, outcome, saw: describeLastSeen(error) }
    // Without a response, the check has seen no wrong state, and only its time has run out.
    const last = error instanceof WaitTimeoutError ? error.cause : error
    if (last instanceof RequestFailed && last.isTimeout && !(error instanceof HopelessWait)) {
      result.waitedMs = Math.ceil(performance.now() - startMs)
    }
  }
  events.add({ type: 'check', ...result })
  return result
}
