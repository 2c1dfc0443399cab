/** Which results of a user's code signal a failure. The rule is the same for each function. */

/**
 * Describes the failure that a result signals, such as `it returned false`. Each item of a list
 * counts, because `Promise.all` returns a list.
 * @returns `undefined` if the result signals no failure
 */
export function findSignaledFailure(result: unknown): string | undefined {
  for (const item of [result].flat()) {
    if (item === false) return 'it returned false'
    // Unlike a Vault client, fetch() does not throw for a status such as 503.
    if (item instanceof Response && !item.ok) return `it returned the status ${item.status}`
  }
  return undefined
}

/** Describes a result at which `until` goes on waiting. `find()` returns `undefined` for no match. */
export const findUnfinished = (result: unknown): string | undefined =>
  isMissing(result)
    ? `it returned ${result}; to end the wait, return true or another value`
    : findSignaledFailure(result)

/** Lists where a result has a value: -1 for the result itself, and the index of each item of a list. */
export function listPlacesWithValue(result: unknown): readonly number[] {
  return listPlaces(result).flatMap(([place, value]) => (isMissing(value) ? [] : place))
}

/**
 * Describes a value that a probe no longer returns, such as a password that has become `undefined`.
 * @param expected from {@link listPlacesWithValue}, for the results before the fault
 */
export function findLostValue(result: unknown, expected: ReadonlySet<number>): string | undefined {
  const lost = listPlaces(result).find(([place, value]) => expected.has(place) && isMissing(value))
  return lost && `it returned ${lost[1]}, where it had returned a value before the fault`
}

const listPlaces = (result: unknown): readonly (readonly [number, unknown])[] => [
  [-1, result],
  ...(Array.isArray(result) ? result.entries() : []),
]

const isMissing = (value: unknown): boolean => value === undefined || value === null
