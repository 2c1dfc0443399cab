import type { Cluster } from '../../cluster/cluster.ts'
import { describeLastSeen, isBug } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { CheckResult } from '../../verdict/record/record.ts'

/** An expectation about the cluster, which `title` states. */
export type Check = Pick<CheckResult, 'kind' | 'id' | 'title' | 'procedure' | 'fault'> & {
  /**
   * Looks at the cluster, and returns what it saw if the check is met.
   * @throws {Unchecked} if it cannot tell. Any other error says what it saw instead.
   */
  readonly observe: (signal: AbortSignal) => Promise<string>
}

/** A check can be neither confirmed nor refuted. */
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
  let result: CheckResult
  try {
    result = { ...about, outcome: 'met', saw: await observe(signal) }
  } catch (error) {
    signal.throwIfAborted()
    if (isBug(error) || cluster.isPlatformError(error)) throw error
    const outcome = error instanceof Unchecked ? 'not-checked' : 'missed'
    result = { ...about, outcome, saw: describeLastSeen(error) }
  }
  events.add({ type: 'check', ...result })
  return result
}
