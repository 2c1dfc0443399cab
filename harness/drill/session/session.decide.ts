import { getErrorMessage, isBug } from '../../lib/error-message.ts'
import { type ErrorReason, ExplainedError } from '../../lib/explained-error.ts'
import { Secret } from '../../lib/secret.ts'
import { WrongArgument, WrongInput } from '../../lib/wrong-input.ts'
import { ExecTimeoutError, isDockerError } from '../../sandbox/engine/containers.ts'
import { type CheckTitle, normalizeCheckTitle } from '../../verdict/record/record.ts'
import type { Fault, PlannedFault } from '../faults/fault.ts'
import type { Effect } from '../record/effects.ts'
import { findUserFrame, formatFrame } from '../scenario/place.ts'
import type { Step, UsedProcedure } from '../scenario/steps.ts'

/**
 * Returns the event of `drill.check`. A check holds if both values have the same JSON.
 * @throws {WrongArgument} if nothing is expected
 */
export function check(title: CheckTitle, expected: unknown, found: unknown) {
  if (expected === undefined) {
    // A misspelled field is undefined before and after a repair.
    throw new WrongArgument(
      'check() needs an expected value, and got undefined. To expect that something is absent, compare with true or false',
    )
  }
  const outcome = toJson(expected, reveal) === toJson(found, reveal) ? 'met' : 'missed'
  const texts = { expected: asText(expected), saw: asText(found) }
  if (outcome === 'missed' && texts.saw === texts.expected) texts.saw += ' (another type or secret)'
  return { type: 'check', kind: 'fact', ...normalizeCheckTitle(title), ...texts, outcome } as const
}

/** Returns the failed check of a step whose result signals a failure, such as `it returned false`. */
export function reportFailedAction({ title, place }: Step, failure: string) {
  const about = { type: 'check', kind: 'fact', id: 'step-result', outcome: 'missed' } as const
  const saw = place === undefined ? failure : `${failure} (${place})`
  return { ...about, title: `the step "${title}" succeeds`, saw }
}

/** Serializes a value, including the content of Sets, Maps and Secrets, which JSON omits. */
const toJson = (value: unknown, show: (secret: Secret) => string = String): string | undefined =>
  JSON.stringify(value, function (key, it) {
    if (this[key] instanceof Secret) return show(this[key])
    return it instanceof Set || it instanceof Map ? [...it].sort() : it
  })

const reveal = (secret: Secret): string => secret.reveal()

/** Returns a value as a person would write it, such as `vault-1, vault-2` or `sealed = true`. */
function asText(value: unknown): string {
  if (typeof value === 'string') return value
  const json = toJson(value)
  return json === undefined ? 'nothing' : toWords(JSON.parse(json))
}

function toWords(value: unknown, isNested = false): string {
  if (typeof value === 'string' && /^$|[,=()]/.test(value)) return `"${value}"`
  if (value === null || typeof value !== 'object') return String(value)
  const parts = Object.entries(value).map(
    ([key, each]) => `${Array.isArray(value) ? '' : `${key} = `}${toWords(each, true)}`,
  )
  if (parts.length === 0) return 'none'
  return isNested ? `(${parts.join(', ')})` : parts.join(', ')
}

/** Formats an error as the result of a check. Rethrows harness bugs and Docker errors. */
export function describeFailure(error: unknown): string {
  // A command that times out counts as a failed check, not as a Docker error.
  if (error instanceof Undeclared) throw error
  if (isBug(error) || (isDockerError(error) && !(error instanceof ExecTimeoutError))) throw error
  return `failed: ${getErrorMessage(error)}`
}

/** The code of a scenario cannot run as written. That says nothing about the cluster. */
export class ScenarioMistake extends ExplainedError {
  /** @param cause what the step's code has thrown; its line replaces the line of the step */
  constructor({ place, title }: Step, why: string | ErrorReason, cause?: unknown) {
    const frame = cause instanceof Error ? findUserFrame(cause) : undefined
    const reason = typeof why === 'string' ? { because: why } : why
    const where = frame ? formatFrame(frame) : (place ?? title)
    super({ ...reason, because: `${where}: ${reason.because}` }, { cause })
  }
}

/** The code of a step has used a fault or a procedure that the plan does not know. */
class Undeclared extends ScenarioMistake {
  override readonly name = 'Undeclared'
  constructor(step: Step, what: string) {
    const owner = step.type === 'incident' ? 'incident' : 'step'
    super(step, `the code uses ${what}; add it to the option "uses" of its ${owner}`)
  }
}

/** @throws {Undeclared} for a kind of fault that the step does not list */
export function requireDeclaredFaults(step: Step, faults: readonly Fault[]): void {
  const unknown = faults.find(({ kind }) => step.faults.every((each) => each.kind !== kind))
  if (unknown !== undefined) throw new Undeclared(step, `the fault "${unknown.kind.name}"`)
}

/** Returns a procedure as its step has declared it. @throws {Undeclared} */
export function findDeclaredProcedure(step: Step, procedure: string): UsedProcedure {
  const declared = step.procedures.find(({ written }) => written === procedure)
  if (declared === undefined) throw new Undeclared(step, `runbook('${procedure}')`)
  return declared
}

/** @throws {WrongInput} if equal faults have selected the same host, and so hit fewer than written */
export function requireDistinctHosts(
  faults: readonly Pick<PlannedFault, 'kind' | 'on' | 'settings'>[],
): void {
  const seen = new Set<string>()
  for (const { kind, on, settings } of faults.filter((each) =>
    each.kind.affects.includes('nodes'),
  )) {
    for (const host of on) {
      // A server can be killed only once, in whatever way.
      const key = JSON.stringify(kind.exit ? [host] : [kind.name, settings, host])
      if (seen.has(key)) {
        throw new WrongInput(
          `"${kind.name}" selects ${host}, which another fault of this incident already hits; give each fault a different host. If you meant two standbys, use one fault with the target "standby,standby"`,
        )
      }
      seen.add(key)
    }
  }
}

/** Whether faults destroy the disks of all nodes, or a region. Such a disaster spares no other host. */
export function isDisaster(
  faults: readonly Pick<PlannedFault, 'kind' | 'on'>[],
  nodes: readonly string[],
): boolean {
  const hit = (...effects: readonly Effect[]) =>
    faults.flatMap(({ kind, on }) =>
      effects.every((each) => kind.affects.includes(each)) ? on : [],
    )
  return hit('region').length > 0 || nodes.every((node) => hit('nodes', 'disks').includes(node))
}
