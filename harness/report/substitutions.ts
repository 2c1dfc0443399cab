import type { Substitution } from '../verdict/record/record.ts'
import type { Verdict } from '../verdict/record/verdict.ts'

/** `with 3 substitutions`, or `with 3 substitutions and 1 unchecked script` */
export function withSubstitutions(all: readonly Substitution[]): string {
  const unchecked = all.filter(({ kind }) => kind === 'unchecked').length
  const counted = (count: number, noun: string) =>
    count === 0 ? [] : [`${count} ${noun}${count === 1 ? '' : 's'}`]
  const parts = [
    ...counted(all.length - unchecked, 'substitution'),
    ...counted(unchecked, 'unchecked script'),
  ]
  return `with ${parts.join(' and ')}`
}

/** The distinct substitutions of these scenarios. */
export function substitutionsIn(
  scenarios: readonly { readonly verdict: Verdict }[],
): readonly Substitution[] {
  const all = scenarios.flatMap(({ verdict }) => verdict.substitutions ?? [])
  return [...new Map(all.map((each) => [describeSubstitution(each), each])).values()]
}

/** One line, such as `<root token> → $(drill-secret root-token)`. */
export function describeSubstitution({ kind, written, executed }: Substitution): string {
  const [before, after] = [written, executed].map((text) =>
    text.trim().replaceAll(/\s*\n\s*/g, ' ↵ '),
  )
  switch (kind) {
    case 'variable':
      return `the shell starts with ${before}=${after}`
    case 'login':
      return `the shell starts with the root token in ${before}`
    case 'failure':
      return `${before} may exit with status ${after}`
    case 'unchecked':
      return `not checked: a failure inside ${before}`
    default:
      return `${before || '(nothing)'} → ${after || '(nothing)'}`
  }
}
