import type { Substitution } from '../record/record.ts'

/** `with 3 substitutions` */
export const withSubstitutions = ({ length }: readonly unknown[]): string =>
  `with ${length} ${length === 1 ? 'substitution' : 'substitutions'}`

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
    default:
      return `${before || '(nothing)'} → ${after || '(nothing)'}`
  }
}
