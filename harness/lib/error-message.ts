import { type ErrorReason, ExplainedError, splitMessage } from './explained-error.ts'

/** Whether an error is a programming error, which says nothing about the cluster. */
export function isBug(error: unknown): boolean {
  return (
    error instanceof ReferenceError ||
    error instanceof SyntaxError ||
    (error instanceof TypeError && error.cause === undefined) ||
    (error instanceof Error && error.name === 'AssertionError')
  )
}

const explanations = new WeakMap<Error, string>()

/**
 * Gives the error of a library our own message, and returns the error. Its `message` stays as it is,
 * because a user's code may compare it.
 */
export function explainError(error: Error, message: string): Error {
  explanations.set(error, message)
  return error
}

type Mask = (text: string) => string

const masks = new WeakMap<Error, Mask>()

/**
 * Makes {@link getErrorMessage} and {@link getErrorReason} mask an error, and returns the error. Its
 * `message` stays as it is, because a user's code may compare it.
 */
export function maskError(error: Error, mask: Mask): Error {
  masks.set(error, mask)
  return error
}

const getMask = (error: Error): Mask => masks.get(error) ?? String

/** Returns the message for a person: that of {@link explainError}, or else the error's own. */
export const getErrorMessage = (error: unknown): string =>
  error instanceof Error ? getMask(error)(explanations.get(error) ?? error.message) : String(error)

/** Returns the message of {@link getErrorMessage}, in parts if the error has them. */
export const getErrorReason = (error: unknown): ErrorReason =>
  error instanceof ExplainedError && !explanations.has(error)
    ? maskParts(error.reason, getMask(error))
    : splitMessage(getErrorMessage(error))

/** Masks the parts that can quote a program. The excerpt and the hint are masked by their authors. */
function maskParts(reason: ErrorReason, mask: Mask): ErrorReason {
  const { because, explanation, output } = reason
  return {
    ...reason,
    because: mask(because),
    ...(explanation && { explanation: explanation.map((each) => mask(each)) }),
    ...(output && { output: mask(output) }),
  }
}
