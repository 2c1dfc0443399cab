/**
 * Masks each error that comes out of a function of the user, and remembers that function. The
 * error's stack may not show it.
 */

import { maskError } from '../../lib/error-message.ts'
import { removeMarks } from '../../lib/foreign-text.ts'

/** A function of the user's scenario. */
export type UserCode = {
  /** Such as `the probe of "the policy is deleted"`. */
  readonly name: string
  /** The file and line to name if the error's stack has no line of the user. */
  readonly place: string
  /** Masks the secrets in a text. */
  readonly redact: (text: string) => string
}

const throwers = new WeakMap<Error, UserCode>()

/** Calls a function of the user, and returns its result. @throws what it throws, as an `Error` */
export async function callUserCode(code: UserCode, call: () => unknown): Promise<unknown> {
  try {
    return await call()
  } catch (thrown) {
    const error = maskThrown(thrown, code.redact)
    throwers.set(error, code)
    throw error
  }
}

/** Returns what the user's code has thrown as an `Error`, which each record and output gets masked. */
export const maskThrown = (thrown: unknown, redact: UserCode['redact']): Error =>
  maskError(thrown instanceof Error ? thrown : new Error(describeThrown(thrown)), (text) =>
    redact(removeMarks(text)),
  )

/** A thrown object is often a response, which may hold secrets. */
const describeThrown = (value: unknown): string =>
  typeof value === 'object' && value !== null
    ? 'it threw a value that is not an Error'
    : String(value)

/** Returns the function of the user that an error has come out of, if any. */
export const findThrower = (error: unknown): UserCode | undefined =>
  error instanceof Error ? throwers.get(error) : undefined
