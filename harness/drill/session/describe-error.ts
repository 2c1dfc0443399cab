import { existsSync } from 'node:fs'
import { maskSecrets } from '../../lib/secret.ts'
import { getErrorMessage, isBug } from '../../lib/until.ts'
import { quoteSource } from '../../runbook/run-block.ts'
import { buildErrorEvent } from '../../runner/error-event.ts'
import type { Blame, EventBody } from '../../verdict/record/record.ts'
import { ApplicationFailed } from '../applications/instance.ts'
import { PostconditionMissed } from '../checks/procedure-checks.ts'
import { ScriptFailed } from '../load/inspect.ts'
import { findScenarioFrame, formatFrame, isThrownByScenario } from '../scenario/place.ts'
import { ProcessFailed } from '../traffic/child-process.ts'
import { Unsteady } from '../traffic/start-clients.ts'
import { ProbeFailed } from './incident-probe.ts'
import { ScenarioMistake } from './session.decide.ts'

/**
 * Converts the error of a drill's task into an event, with the scenario's line that has thrown it.
 * @param blame who is at fault, unless the type of the error says otherwise
 */
export function describeDrillError(blame: Blame, error: unknown): EventBody {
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
    error instanceof ScenarioMistake
  ) {
    return { type: 'error', blame: 'input', kind: 'other', message: error.message }
  }
  if (error instanceof PostconditionMissed) {
    return { type: 'error', blame: 'cluster', kind: 'postcondition', message: error.message }
  }
  if (error instanceof ProbeFailed) {
    return { type: 'error', blame: 'cluster', kind: 'assertion', message: error.message }
  }
  if (error instanceof Unsteady) {
    return { type: 'error', blame: 'cluster', kind: 'unsteady', message: error.message }
  }
  const event = buildErrorEvent(error instanceof ProcessFailed ? 'harness' : blame, error)
  return {
    ...event,
    message: `${place === undefined ? '' : `${place}: `}${event.message}`,
    ...source,
  }
}

/** Assertion libraries share no class, so each error that a scenario throws on purpose counts. */
const isFailedAssertion = (error: unknown): boolean =>
  error instanceof Error &&
  (error.name === 'AssertionError' || (!isBug(error) && isThrownByScenario(error)))
