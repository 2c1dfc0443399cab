import type { Verdict } from '../verdict/record/verdict.ts'
import { findAdvice } from './advice.ts'
import type { Section } from './section.ts'

/**
 * Lists the block that follows the reason of a failure in every output: the source, the output, what
 * has changed, and the next step. It is empty for a run that passed.
 * @param command repeats the scenario
 */
export function listFailureSections(verdict: Verdict, command?: string): readonly Section[] {
  if (verdict.cause === undefined) return []
  const { excerpt, output, host, lastPass, hint } = verdict.cause
  const next = findAdvice(verdict) ?? hint ?? describeLimitSource(verdict)
  const changes = lastPass && (lastPass.changes.join('\n') || 'no recorded file, limit or version')
  return [
    { code: excerpt },
    { title: 'Output', code: output },
    { paragraphs: host ? [host] : [] },
    { title: `Changed since the last pass (${lastPass?.run})`, code: changes },
    { paragraphs: next ? [`Next: ${next}`] : [] },
    { title: 'Reproduce', code: command },
  ]
}

function describeLimitSource({ objectives, reasons: [first] }: Verdict): string | undefined {
  const missed = objectives.find(
    ({ reason, isInformational }) => reason === first && !isInformational,
  )
  if (!missed?.target || !missed.source || missed.kind === 'application') return undefined
  return `Correct the system, or review the target of ${missed.target} (source: ${missed.source}).`
}
