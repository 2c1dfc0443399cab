/** Measures a disaster independently of the objectives that the run had. */

import {
  isAboutData,
  type Measurement,
  type ObjectiveResult,
  type Verdict,
} from '../record/verdict.ts'
import { type Assessment, conclude } from './judge.ts'
import type { Judgement } from './judgement.ts'

/** What the record has against a run, apart from the objectives that its author chose. */
export type Flaw = Pick<Verdict, 'result' | 'reasons' | 'because' | 'explanation'>

/** No time exceeds this limit. It is finite, because an infinite RPO means "any loss is allowed". */
const NO_LIMIT_MS = Number.MAX_SAFE_INTEGER

/**
 * Measures a time by judging it twice. Without a limit, the judge tells whether the time is valid,
 * and gives its upper bound. With a limit of 0, the judge gives its lower bound.
 * @param flaw a failed flaw misses every limit, and any other flaw leaves only the lower bound
 */
export function measure(judge: (withinMs: number) => Judgement, flaw?: Flaw): Measurement {
  const [valid, strict] = [judge(NO_LIMIT_MS), judge(0)]
  const getMs = ({ unit, value }: Judgement) => (unit === 'ms' ? value : undefined)
  const [validMs, strictMs] = [getMs(valid), getMs(strict)]
  const longest = strictMs && (validMs === undefined || strictMs > validMs) ? strict : valid
  const { assumedMs, hasEnded, measured, detail } = longest
  // Unless the judge has proven more, the lower bound of a time is 0.
  const low = strict.result === 'missed' && strictMs !== undefined ? (strict.low ?? strictMs) : 0
  const { result, because, explanation } =
    flaw === undefined || (flaw.result !== 'failed' && valid.result === 'missed')
      ? valid
      : ({ ...flaw, result: flaw.result === 'failed' ? 'missed' : 'inconclusive' } as const)
  const numbers = { value: getMs(longest), low, assumedMs, hasEnded, measured, detail }
  return { result, because, explanation, ...numbers }
}

/** Returns why a run would not pass even without its limits, such as a failed check or a doubt. */
export function findFlaw(assessment: Assessment): Flaw | undefined {
  const flaw = conclude({ ...assessment, objectives: assessment.objectives.filter(isOfEveryRun) })
  const isFlawless = flaw.result === 'passed' || flaw.reasons.join() === 'no-objective'
  return isFlawless ? undefined : flaw
}

const KINDS_OF_EVERY_RUN: readonly ObjectiveResult['kind'][] = [
  'check',
  'fault-repaired',
  'no-lost-writes',
  'consistency',
  'shared-writes',
  'same-data',
]

/** An RPO also guards the data. An exception in a k6 script counts only where an SLO applies. */
export function isOfEveryRun({ kind, reason }: Pick<ObjectiveResult, 'kind' | 'reason'>): boolean {
  if (reason === 'script-exception') return false
  const isOfData = reason !== undefined && (isAboutData(reason) || reason === 'not-read-back')
  return isOfData || KINDS_OF_EVERY_RUN.includes(kind)
}
