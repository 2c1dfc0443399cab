import { expect, test } from 'vitest'

/** The situation, the arguments, and the whole result or the error that is thrown. */
type Row<Args> = readonly [when: string, args: Args, outcome: unknown]

/** Defines one test for each row. An error must have the same class and the same message. */
export function testDecision<Args extends unknown[]>(
  decide: (...args: Args) => unknown,
  rows: readonly Row<NoInfer<Args>>[],
): void {
  test.each(rows)(`${decide.name}, when %s`, async (_, args, outcome) => {
    const decided = Promise.try(decide, ...args)
    if (outcome instanceof Error) await expect(decided).rejects.toEqual(outcome)
    else expect(await decided).toEqual(outcome)
  })
}

/** Returns a map with the entries of an object. */
export const mapOf = <const T>(entries: Record<string, T>) => new Map(Object.entries(entries))

/** Returns an observation that has failed. It may wait in a table without being reported as unhandled. */
export function rejected(error: Error): Promise<never> {
  const promise = Promise.reject(error)
  promise.catch(() => {})
  return promise
}

/** An observation that the decision must not ask for. */
export const notAsked = () => Promise.reject(new Error('the decision asked for too much'))
