/** The sentences that say under which conditions a number of the audit report was measured. */

import { toSentence } from '../lib/sentence.ts'
import { describePass } from '../report/passes.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { findCaveats, listHeadlinePhrases } from '../verdict/caveats.ts'
import type { Time } from './row.ts'

type Subject = {
  readonly time: Time | undefined
  /** No procedure has a part in the result, as in a failover. */
  readonly isAutomatic: boolean
  readonly isRto: boolean
}

/** Adds its conditions to the sentences of a result. A page shows only the first in normal type. */
export function qualify(
  [first = '', ...rest]: readonly string[],
  scenario: ScenarioRun,
  { time, isAutomatic, isRto }: Subject,
): readonly string[] {
  const { verdict, entry } = scenario
  const share = time ? time.assumedMs / (time.ms || 1) : 0
  const pass = describePass(verdict, scenario.first)
  const main = [
    first,
    ...(share > 0.5 ? [`${Math.floor(100 * share)} % of this time is assumed`] : []),
    ...(isAutomatic ? [] : describeBuiltIn(scenario)),
  ]
  // `describeBuiltIn` names the built-in procedures, also for a project without a runbook.
  const caveats = verdict.caveats.filter(({ code }) => code !== 'built-in-procedure')
  const further = [
    ...rest,
    ...listHeadlinePhrases(caveats).map((phrase) => `Caveat: ${phrase}`),
    ...(isRto ? qualifyRto(scenario) : []),
    ...(pass ? [entry.result === 'passed' ? pass : `The run was ${entry.result}. ${pass}`] : []),
  ]
  return [main.map(toSentence).join(' '), ...further.map(toSentence)]
}

function describeBuiltIn({ kind, verdict }: ScenarioRun): readonly string[] {
  // The steps of a snapshot test are no procedure.
  const steps = kind.describeSubject ? [] : verdict.timeline.steps
  const names = [
    ...new Set(steps.flatMap((each) => (each.origin === 'built-in' ? each.procedure : []))),
  ]
  const own = `the team's own ${names[1] ? 'procedures' : 'procedure'}`
  return names.length > 0 ? [`The built-in ${names.join(' and ')} ran, not ${own}`] : []
}

/** Lists why a real recovery may take longer than this one. */
const qualifyRto = ({ verdict: { caveats, data } }: ScenarioRun): readonly string[] =>
  [
    findCaveats(caveats, 'no-provisioning-time')[0] && 'it excludes the provisioning of hosts',
    data && `Data: ${data.text}`,
  ].filter((text) => typeof text === 'string')
