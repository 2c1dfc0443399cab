import { ExplainedError } from '../lib/explained-error.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { quoteLastLines } from '../lib/quote-lines.ts'
import { toSentence } from '../lib/sentence.ts'
import { type Procedure, type ProcedureStep, readMarkdown, shortenPath } from './procedure.ts'
import type { BlockResult } from './run-block.ts'

/**
 * A step failed, or did not print what its procedure expects. `number` identifies the step.
 * @example
 * const error = await drill.runProcedure('backup').catch((thrown) => thrown)
 * if (error instanceof StepFailed) drill.note(`the backup stopped at step ${error.number}`)
 */
export class StepFailed extends ExplainedError {
  override readonly name = 'StepFailed'
  readonly exitCode = 1
  readonly number: number
  /** @param isRestricted whether the record may quote nothing from the procedure */
  constructor(procedure: Procedure, step: ProcedureStep, stop: Stop, isRestricted = false) {
    const hasHelp = readMarkdown(procedure.path).includes('\n## If it fails\n')
    const help = hasHelp ? [`Read "If it fails" in ${shortenPath(procedure.path)}`] : []
    const { advice, ...described } = describeStop(procedure, step, stop, isRestricted)
    const hint = [...advice, ...help].map(toSentence).join(' ') || undefined
    super({ ...described, hint: hint && isRestricted ? markForeign(hint) : hint })
    this.number = step.number
  }
}

type Stop = Pick<BlockResult, 'line' | 'script' | 'summary' | 'advice'> & {
  readonly why: string
  readonly output: string
  readonly excerpt?: string | undefined
}

/** Says where a procedure has stopped, what it has printed, and what may help. */
function describeStop(
  { name, path }: Procedure,
  step: ProcedureStep,
  stop: Stop,
  isRestricted: boolean,
) {
  const { line = step.line, script, summary, why, advice, excerpt } = stop
  const output = quoteLastLines(stop.output)
  if (isRestricted) {
    const details = markForeign([`"${step.title}": ${why}`, output ?? []].flat().join('\n'))
    return { because: `${name} stopped at line ${line}: ${summary}`, output: details, advice }
  }
  // The line of a `run` command or a manifest would only lead to the project file or to line 1.
  const isPage = path.endsWith('.md')
  const place = isPage ? { name, line } : script
  const where = place ? `${place.name} stopped at line ${place.line}` : `${name} stopped`
  const inScript = isPage && script ? ` at line ${script.line} of ${script.name}` : ''
  const caller = script?.calledFrom ? `, in a function that line ${script.calledFrom} called` : ''
  const explanation = [`${why}${inScript}${caller}`]
  return { because: `${where} in the sandbox`, explanation, output, excerpt, advice }
}
