import { Secret } from '../lib/secret.ts'
import { getErrorMessage, isBug } from '../lib/until.ts'
import { ExecTimeoutError, isDockerError } from '../sandbox/engine/containers.ts'
import { type CheckTitle, normalizeCheckTitle } from '../verdict/record/record.ts'

/** Returns the event of `drill.check`. A check holds if both values have the same JSON. */
export function check(title: CheckTitle, expected: unknown, found: unknown) {
  const outcome = toJson(expected, reveal) === toJson(found, reveal) ? 'met' : 'missed'
  const texts = { expected: asText(expected), saw: asText(found) }
  return { type: 'check', kind: 'fact', ...normalizeCheckTitle(title), ...texts, outcome } as const
}

/** In plain JSON, all Sets, all Maps and all Secrets are equal. */
const toJson = (value: unknown, show: (secret: Secret) => string = String): string | undefined =>
  JSON.stringify(value, function (key, it) {
    if (this[key] instanceof Secret) return show(this[key])
    return it instanceof Set || it instanceof Map ? [...it].sort() : it
  })

const reveal = (secret: Secret): string => secret.reveal()

const asText = (value: unknown): string =>
  typeof value === 'string' ? value : (toJson(value) ?? 'nothing')

/** Turns an error into what a check has found. @throws an error that says nothing about the cluster */
export function describeFailure(error: unknown): string {
  // A job that hangs is a result, too.
  if (isBug(error) || (isDockerError(error) && !(error instanceof ExecTimeoutError))) throw error
  return `failed: ${getErrorMessage(error)}`
}
