import { getErrorReason, isBug } from '../lib/error-message.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { RequestFailed } from '../lib/http.ts'
import { HopelessWait, TimedOut, WaitTimeoutError } from '../lib/until.ts'
import { StepFailed } from '../runbook/step-failed.ts'
import { ExecTimeoutError, isDockerError } from '../sandbox/engine/containers.ts'
import type { Blame, EventOf } from '../verdict/record/record.ts'

/**
 * Converts the error of a task into an event. The judge reads only `blame` and `kind`.
 * @param blame who is at fault, unless the type of the error says otherwise
 */
export function buildErrorEvent(blame: Blame, error: unknown): Omit<EventOf<'error'>, 'at'> {
  const { because, ...details } = getErrorReason(error)
  return {
    type: 'error',
    blame: isBug(error) || isDockerError(error) ? 'harness' : blame,
    kind: error instanceof StepFailed ? 'step-failed' : isTimeout(error) ? 'timeout' : 'other',
    // The runtime quotes the data that it could not handle, as in an error of JSON.parse.
    message: isBug(error) ? markForeign(because) : because,
    ...details,
    ...(error instanceof WaitTimeoutError && isTimeout(error) && { waitedMs: error.waitedMs }),
  }
}

/** A busy host can explain a timeout, but not a wait that a fact has ended. */
const isTimeout = (error: unknown): boolean =>
  (error instanceof TimedOut && !(error instanceof HopelessWait)) ||
  error instanceof ExecTimeoutError ||
  (error instanceof RequestFailed && error.isTimeout)
