import { existsSync } from 'node:fs'
import { VaultError } from '../../cluster/vault/api.ts'
import { isBug } from '../../lib/error-message.ts'
import { ExplainedError } from '../../lib/explained-error.ts'
import { maskSecrets } from '../../lib/secret.ts'
import { WrongArgument, WrongInput } from '../../lib/wrong-input.ts'
import { quoteSource } from '../../runbook/run-block.ts'
import { buildErrorEvent } from '../../runner/error-event.ts'
import type { Blame, EventOf } from '../../verdict/record/record.ts'
import { ApplicationFailed } from '../applications/instance.ts'
import { PostconditionMissed } from '../checks/procedure-checks.ts'
import { ScriptFailed } from '../load/inspect.ts'
import {
  findScenarioFrame,
  findUserFrame,
  formatFrame,
  isThrownByScenario,
} from '../scenario/place.ts'
import { findThrower } from '../scenario/user-code.ts'
import { ProcessFailed } from '../traffic/child-process.ts'
import { Unsteady } from '../traffic/start-clients.ts'
import { ProbeFailed } from './incident-probe.ts'
import { ScenarioMistake } from './session.decide.ts'

type ErrorEvent = Omit<EventOf<'error'>, 'at'>

/**
 * Converts the error of a drill's task into an event. An error of a scenario's code gets the name of
 * its function, its file and line, and the source around that line.
 * @param blame who is at fault, unless the type of the error says otherwise
 */
export function describeDrillError(blame: Blame, error: unknown): ErrorEvent {
  const event = markOutage(
    buildErrorEvent(error instanceof ProcessFailed ? 'harness' : blame, error),
  )
  const known = classifyOwnError(error)
  if (known !== undefined) return { ...event, ...known, ...quoteCause(error as Error) }
  // A stopped procedure has its own file and line.
  if (event.kind === 'step-failed' || !(error instanceof Error)) return event

  const code = findThrower(error)
  const isAssertion = isFailedAssertion(error)
  const frame = code || isAssertion || isBug(error) ? findFrame(error) : undefined
  const place = frame ? formatFrame(frame) : code?.place
  if (place === undefined) return event
  return {
    ...event,
    ...(isAssertion && { blame: 'cluster', kind: 'assertion' }),
    ...(code && !isAssertion && isMistakeInCode(error) && { blame: 'input' }),
    message: `${place}: ${code ? `${code.name} has failed` : event.message}`,
    ...(code && {
      isOfUserCode: true,
      explanation: [introduceError(error, event.message), ...(event.explanation ?? [])],
    }),
    ...quoteFrame(frame),
  }
}

/** What the CLI, curl, our client and the runbook's `check` print while a cluster has no leader. */
const OUTAGE =
  /(code:|returned|error:) 50[0234]\b|leadership lost|not the leader|node not active|no active|deadline exceeded|timed out|no response within|connection (refused|reset)|STOP: waited/i

/** A judge reads no wording, so the record states whether an error can be that of a lost leader. */
function markOutage(event: ErrorEvent): ErrorEvent {
  // The reason of a stopped procedure quotes its command, and not what Vault has said.
  const said = event.kind === 'step-failed' ? event.output : event.message
  return OUTAGE.test(said ?? '') ? { ...event, showsOutage: true } : event
}

/** Begins a sentence with our words, so that the message of the error keeps its case. */
function introduceError(error: Error, message: string): string {
  if (error instanceof ExplainedError) return message
  // The second error is that of node-vault.
  const isRefusal = error instanceof VaultError || error.constructor.name === 'ApiResponseError'
  return `${isRefusal ? 'Vault refused a request' : 'it threw an error'}: ${message}`
}

/** Returns the blame and the kind of an error whose message is complete. */
function classifyOwnError(error: unknown): Pick<ErrorEvent, 'blame' | 'kind'> | undefined {
  if ([ApplicationFailed, ScriptFailed, ScenarioMistake].some((type) => error instanceof type)) {
    return { blame: 'input', kind: 'other' }
  }
  if (error instanceof PostconditionMissed) return { blame: 'cluster', kind: 'postcondition' }
  if (error instanceof ProbeFailed) return { blame: 'cluster', kind: 'assertion' }
  if (error instanceof Unsteady) return { blame: 'cluster', kind: 'unsteady' }
  return undefined
}

/** Assertion libraries share no class, so each error that a scenario throws on purpose counts. */
const isFailedAssertion = (error: Error): boolean =>
  error.name === 'AssertionError' || (!isBug(error) && isThrownByScenario(error))

/** Whether the code cannot run as written, which says nothing about the cluster. */
const isMistakeInCode = (error: Error): boolean =>
  error instanceof WrongInput ||
  error instanceof WrongArgument ||
  (isBug(error) && isThrownByScenario(error))

const findFrame = (error: Error) => findUserFrame(error) ?? findScenarioFrame(error)

/** Returns the source of the user's line that has thrown the cause of an error, such as a probe's. */
const quoteCause = ({ cause }: Error) =>
  cause instanceof Error ? quoteFrame(findUserFrame(cause)) : {}

const quoteFrame = (frame: ReturnType<typeof findFrame>): Pick<ErrorEvent, 'excerpt'> =>
  frame && existsSync(frame.path)
    ? { excerpt: quoteSource(frame.path, frame.line, maskSecrets) }
    : {}
