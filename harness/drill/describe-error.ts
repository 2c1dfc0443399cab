import { existsSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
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
import { ProcessFailed } from './traffic/child-process.ts'

/**
 * Converts the error of a task into an event. The judge reads only `blame` and `kind`.
 * @param blame who is at fault, unless the type of the error says otherwise
 */
export function buildErrorEvent(blame: Blame, error: unknown): EventBody {
  const frame = isBug(error) ? findScenarioFrame(error as Error) : undefined
  const place = frame && `${relative('.', frame.path)}:${frame.line}`
  const source = frame &&
    existsSync(frame.path) && { excerpt: quoteSource(frame.path, frame.line, maskSecrets) }
  if (place !== undefined && (error as Error).name === 'AssertionError') {
    const message = `${place}: ${getErrorMessage(error).replaceAll(/\s+/g, ' ').trim()}`
    return { type: 'error', blame: 'cluster', kind: 'assertion', message, ...source }
  }
  if (error instanceof ApplicationFailed || error instanceof ScriptFailed) {
    return { type: 'error', blame: 'input', kind: 'other', message: error.message }
  }
  if (error instanceof PostconditionMissed) {
    return { type: 'error', blame: 'cluster', kind: 'postcondition', message: error.message }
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

const isTimeout = (error: unknown): boolean =>
  error instanceof TimedOut ||
  error instanceof ExecTimeoutError ||
  (error instanceof RequestFailed && error.isTimeout)

const HARNESS = join(import.meta.dirname, '..')

/** Returns the innermost stack frame outside the harness and libraries. */
function findScenarioFrame({ stack = '' }: Error) {
  const frames = stack.matchAll(/^\s+at (?:.* \(?)??((?:file:\/\/)?\/.+):(\d+):\d+\)?$/gm)
  for (const [, file = '', line] of frames) {
    const path = file.startsWith('file:') ? fileURLToPath(file) : file
    if (path.startsWith(HARNESS) || path.includes('/node_modules/')) continue
    return { path, line: Number(line) }
  }
  return undefined
}
