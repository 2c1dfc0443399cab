import { Secret } from '../lib/secret.ts'
import { getErrorMessage, isBug } from '../lib/until.ts'
import type { Values } from '../runbook/substitutions.ts'
import { ExecTimeoutError, isDockerError } from '../sandbox/engine/containers.ts'
import { type CheckTitle, normalizeCheckTitle } from '../verdict/record/record.ts'
import type { Effect, Fault, PlannedFault } from './faults/fault.ts'
import type { Step } from './scenario/steps.ts'

/** Returns the event of `drill.check`. A check holds if both values have the same JSON. */
export function check(title: CheckTitle, expected: unknown, found: unknown) {
  const outcome = toJson(expected, reveal) === toJson(found, reveal) ? 'met' : 'missed'
  const texts = { expected: asText(expected), saw: asText(found) }
  return { type: 'check', kind: 'fact', ...normalizeCheckTitle(title), ...texts, outcome } as const
}

/** Serializes a value, including the content of Sets, Maps and Secrets, which JSON omits. */
const toJson = (value: unknown, show: (secret: Secret) => string = String): string | undefined =>
  JSON.stringify(value, function (key, it) {
    if (this[key] instanceof Secret) return show(this[key])
    return it instanceof Set || it instanceof Map ? [...it].sort() : it
  })

const reveal = (secret: Secret): string => secret.reveal()

const asText = (value: unknown): string =>
  typeof value === 'string' ? value : (toJson(value) ?? 'nothing')

/** Formats an error as the result of a check. Rethrows harness bugs and Docker errors. */
export function describeFailure(error: unknown): string {
  // A command that times out counts as a failed check, not as a Docker error.
  if (error instanceof Undeclared) throw error
  if (isBug(error) || (isDockerError(error) && !(error instanceof ExecTimeoutError))) throw error
  return `failed: ${getErrorMessage(error)}`
}

/** The code of a step has used a fault or a procedure that the plan does not know. */
export class Undeclared extends Error {
  override readonly name = 'Undeclared'
  constructor({ place, title }: Step, what: string) {
    super(`${place ?? title}: the code uses ${what}; add it to the option "uses" of its step`)
  }
}

/** @throws {Undeclared} for a kind of fault that the step does not list */
export function requireDeclaredFaults(step: Step, faults: readonly Fault[]): void {
  const unknown = faults.find(({ kind }) => step.faults.every((each) => each.kind !== kind))
  if (unknown !== undefined) throw new Undeclared(step, `the fault "${unknown.kind.name}"`)
}

/** Returns the variables that a step sets for a procedure. @throws {Undeclared} */
export function findDeclaredValues(step: Step, procedure: string): Values {
  const declared = step.procedures.find(({ name }) => name === procedure)
  if (declared === undefined) throw new Undeclared(step, `runbook('${procedure}')`)
  return declared.values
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
