import { readBash } from './bash.ts'
import type { Procedure, ProcedureStep } from './procedure.ts'
import { applySubstitutions } from './substitutions.ts'

/** Commands that ask a person for a secret, with the named value that this person types. */
const PROMPTS: readonly (readonly [command: RegExp, value: string])[] = [
  [/^vault login -token-only$/, 'root-token'],
  [/^vault operator unseal -address=\$transit_address/, 'next-transit-key-share'],
  [/^vault operator unseal( -(?!reset)\w.*)?$/, 'next-key-share'],
  [/^read -\w+p Key share/, 'next-key-share'],
  [/^read -\w+p New key share/, 'next-new-key-share'],
]

/**
 * Lets the drill answer the prompts of a procedure in the built-in format, in place of the key
 * holders and the administrator. Each answer is recorded as a substitution.
 */
export const answerPrompts = (procedure: Procedure): Procedure => ({
  ...procedure,
  steps: procedure.steps.map((step): ProcedureStep => {
    const block = step.blocks.join('\n')
    const answers = readBash(block).commands.flatMap(({ name, words, text, input }) => {
      const command = [name, ...words].join(' ')
      const hasAnswer = name === 'vault' && words.slice(2).some((word) => !word.startsWith('-'))
      const value = PROMPTS.find(([pattern]) => pattern.test(command))?.[1]
      if (value === undefined || hasAnswer || input === 'own') return []
      return [[text, `${text} ${name === 'read' ? '<<< ' : ''}"$(drill-value ${value})"`]]
    })
    if (answers.length === 0 || step.blocks.length > 1) return step
    const { executed, applied } = applySubstitutions(block, Object.fromEntries(answers))
    const substitutions = [...(step.substitutions ?? []), ...applied]
    return { written: block, ...step, blocks: [executed], substitutions }
  }),
})
