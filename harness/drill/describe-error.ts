import { existsSync } from 'node:fs'
import { markForeign } from '../lib/foreign-text.ts'
import { RequestFailed } from '../lib/http.ts'
import { maskSecrets } from '../lib/secret.ts'
import { getErrorMessage, isBug, TimedOut, WaitTimeoutError } from '../lib/until.ts'
import { StepFailed } from '../runbook/operator.ts'
import { quoteSource } from '../runbook/run-block.ts'
import { ExecTimeoutError, isDockerError } from '../sandbox/engine/containers.ts'
import type { Blame, EventBody } from '../verdict/record/record.ts'
import { ApplicationFailed } from './applications/instance.ts'
import { PostconditionMissed } from './checks/procedure-checks.ts'
import { ScriptFailed } from './load/inspect.ts'
import { findScenarioFrame, formatFrame, isThrownByScenario } from './scenario/place.ts'
import { Undeclared } from './session.decide.ts'
import { ProcessFailed } from './traffic/child-process.ts'
import { Unsteady } from './traffic/start-clients.ts'

/**
 * Converts the error of a task into an event. The judge reads only `blame` and `kind`.
 * @param blame who is at fault, unless the type of the error says otherwise
 */
export function buildErrorEvent(blame: Blame, error: unknown): EventBody {
  const isAssertion = isFailedAssertion(error)
  const frame = isAssertion || isBug(error) ? findScenarioFrame(error as Error) : undefined
  const place = frame && formatFrame(frame)
  const source = frame &&
    existsSync(frame.path) && { excerpt: quoteSource(frame.path, frame.line, maskSecrets) }
  if (place !== undefined && isAssertion) {
    const message = `${place}: ${getErrorMessage(error).replaceAll(/\s+/g, ' ').trim()}`
    return { type: 'error', blame: 'cluster', kind: 'assertion', message, ...source }
  }
  if (
    error instanceof ApplicationFailed ||
    error instanceof ScriptFailed ||
    error instanceof Undeclared
  ) {
    return { type: 'error', blame: 'input', kind: 'other', message: error.message }
  }
  if (error instanceof PostconditionMissed) {
    return { type: 'error', blame: 'cluster', kind: 'postcondition', message: error.message }
  }
  if (error instanceof Unsteady) {
    return { type: 'error', blame: 'cluster', kind: 'unsteady', message: error.message }
  }
  const isHarness = error instanceof ProcessFailed || isBug(error) || isDockerError(error)
  // The runtime quotes the data that it could not handle, as in an error of JSON.parse.
  const message = isBug(error) ? markForeign(getErrorMessage(error)) : getErrorMessage(error)
  return {
    type: 'error',
    blame: isHarness ? 'harness' : blame,
    kind: error instanceof StepFailed ? 'step-failed' : isTimeout(error) ? 'timeout' : 'other',
    message: `${place === undefined ? '' : `${place}: `}${message}`,
    ...(error instanceof WaitTimeoutError && { waitedMs: error.waitedMs }),
    ...source,
  }
}

/** Assertion libraries share no class, so each error that a scenario throws on purpose counts. */
const isFailedAssertion = (error: unknown): boolean =>
  error instanceof Error &&
  (error.name === 'AssertionError' || (!isBug(error) && isThrownByScenario(error)))

const isTimeout = (error: unknown): boolean =>
  error instanceof TimedOut ||
  error instanceof ExecTimeoutError ||
  (error instanceof RequestFailed && error.isTimeout)
