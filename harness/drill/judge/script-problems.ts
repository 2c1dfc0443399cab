/** Judges the exceptions of a k6 script, and names its failed checks that no threshold covers. */

import { count } from '../../lib/count.ts'
import { findMax } from '../../lib/extremes.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { describePeriod } from '../../verdict/judge/describe-objective.ts'
import { isEnforcedIn, isOfLoad } from '../../verdict/record/objectives.ts'
import type { LoadProblem } from '../../verdict/record/record.ts'
import type { ObjectiveResult, Timeline } from '../../verdict/record/verdict.ts'
import { nameSteps } from '../record/plan.ts'
import type { Facts } from './facts.ts'
import { countFailures, findJudgedTime } from './latency.ts'
import { isAtRest } from './periods.ts'

type Period = Timeline['periods'][number]

/**
 * Returns a missed result for the first period of an enforced SLO that has more exceptions than
 * failures. A script often throws because its request has failed. The SLO judges that failure, and
 * may allow it.
 */
export function judgeExceptions(facts: Facts): readonly ObjectiveResult[] {
  const period = facts.timeline.periods.find((each) => hasUnexplainedExceptions(facts, each))
  if (period === undefined) return []
  const exceptions = selectProblems(facts, period, 'exception')
  const measured = count(exceptions.length, 'exception')
  return [
    {
      id: 'k6-exceptions',
      kind: 'check',
      label: 'Exceptions of the k6 script',
      source: 'every run',
      isInformational: false,
      result: 'missed',
      reason: 'script-exception',
      measured,
      because: `the k6 script threw ${measured} (${describePeriod(period, nameSteps(facts.plan))})`,
      explanation: rankTexts(exceptions)
        .slice(0, 1)
        .map(({ text }) => text),
    },
  ]
}

function hasUnexplainedExceptions(facts: Facts, period: Period): boolean {
  const { length } = selectProblems(facts, period, 'exception')
  const enforced = listLimits(facts, period).filter(({ isInformational }) => !isInformational)
  if (length === 0 || enforced.length === 0) return false
  return length > findMax(enforced.map((each) => countFailures(each, facts, period)))
}

/** Names the exceptions that do not fail the run, and the failed checks, while Vault should serve. */
export function listScriptCaveats(facts: Facts): readonly Caveat[] {
  const periods = facts.timeline.periods.filter(
    (period) => isAtRest(period) || listLimits(facts, period).length > 0,
  )
  const checks = periods.flatMap((period) => selectProblems(facts, period, 'check'))
  const exceptions = periods
    .filter((period) => !hasUnexplainedExceptions(facts, period))
    .flatMap((period) => selectProblems(facts, period, 'exception'))
  const caveats: Caveat[] = []
  if (exceptions.length > 0) {
    const text = rankTexts(exceptions)[0]?.text ?? ''
    caveats.push({ code: 'k6-exceptions', exceptions: exceptions.length, text })
  }
  if (checks.length > 0) {
    caveats.push({ code: 'k6-checks', failures: checks.length, text: nameChecks(checks) })
  }
  return caveats
}

const listLimits = ({ plan }: Facts, period: Period) =>
  plan.objectives.filter(isOfLoad).filter((each) => isEnforcedIn(each, period))

/** Selects the problems that began and ended in a period, and that no outage can have caused. */
function selectProblems(facts: Facts, period: Period, kind: LoadProblem['problem']) {
  const { from, isInOutage } = findJudgedTime(facts, period)
  return facts.load
    .filter((line) => 'problem' in line)
    .filter(({ problem, at, to }) => problem === kind && at >= from && to < period.to)
    .filter(({ at, to }) => !isInOutage(at, to, true))
}

/** Lists the distinct texts, the most frequent first. */
const rankTexts = (problems: readonly LoadProblem[]) =>
  [...Map.groupBy(problems, ({ text }) => text)]
    .map(([text, { length }]) => ({ text, times: length }))
    .toSorted((a, b) => b.times - a.times)

/** A script can build countless names, such as one for each secret. */
const MAX_NAMES = 3

function nameChecks(checks: readonly LoadProblem[]): string {
  const names = rankTexts(checks).map(({ text, times }) => `"${text}" ${count(times, 'time')}`)
  const more = names.length > MAX_NAMES ? [`and ${names.length - MAX_NAMES} more`] : []
  return [...names.slice(0, MAX_NAMES), ...more].join(', ')
}
