import levenshtein from 'fastest-levenshtein'

/**
 * Returns suggestions for a misspelled name, best first: names within a small edit distance, and
 * names that contain the input or are contained in it.
 */
export function findSimilarNames(written: string, names: readonly string[]): readonly string[] {
  const wanted = written.toLowerCase()
  return names
    .map((name) => ({ name, distance: levenshtein.distance(wanted, name.toLowerCase()) }))
    .filter(({ name, distance }) => {
      const isPart = wanted.length > 2 && (name.includes(wanted) || wanted.includes(name))
      return isPart || distance <= Math.max(2, wanted.length / 3)
    })
    .toSorted((a, b) => a.distance - b.distance)
    .map(({ name }) => name)
}

/** Whether two names differ only in case, separators, the order of their words, or two letters. */
export function isNearMiss(written: string, name: string): boolean {
  const [a = [], b = []] = [written, name].map((text) => text.toLowerCase().split(/[^a-z0-9]+/))
  return (
    levenshtein.distance(a.join(''), b.join('')) <= 2 || a.toSorted().join() === b.toSorted().join()
  )
}

/** Returns `did you mean "NAME"?`, or else `hint`, which by default lists all names. */
export function suggestName(written: string, names: readonly string[], hint?: string): string {
  const [near] = findSimilarNames(written, names)
  return near ? `did you mean "${near}"?` : (hint ?? `there are: ${names.join(', ') || 'none'}`)
}
