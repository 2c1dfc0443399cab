/** Reads the periods that a drill has recorded. */

import type { Period } from '../../verdict/record/objectives.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'

/** Whether no step runs in a period, so that nothing can explain an outage. */
export const isAtRest = ({ kind }: Period): boolean => kind === 'baseline' || kind === 'after'

/** Returns the period of an instant, or `undefined` before the baseline. */
export const findPeriod = ({ periods }: Timeline, at: number) =>
  periods.findLast(({ from }) => from <= at)

/** Returns when a step began and ended, or `undefined` if the run did not reach it. */
export function findStepSpan({ periods }: Timeline, step: number): Span | undefined {
  const own = periods.filter((each) => each.step === step && !isAtRest(each))
  return own[0] && { from: own[0].from, to: (own.at(-1) ?? own[0]).to }
}

/** Whether an instant is in a span. */
export const isInside = ({ from, to }: Span, at: number): boolean => from <= at && at < to
