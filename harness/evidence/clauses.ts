/** Decides which runs are evidence for the clauses of a standard. */

import { isBuiltIn } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import type { Review } from './review.ts'
import type { Row, Sample } from './row.ts'
import { SCENARIOS, selectClauses } from './standards.ts'

/**
 * Lists the clauses of the chosen standards, each with the first pass that is evidence for it.
 * @param further the results of the scenarios of `listScenariosOfStandards`
 */
export function listClauses(
  standards: readonly string[],
  rows: readonly Row[],
  further: readonly Row[],
) {
  const passes = [...rows, ...further].flatMap(({ passes = [] }) => passes)
  return selectClauses(standards).map((clause) => {
    const isEvidence = ({ scenario, drill }: Sample) =>
      showsFacts(clause.needs, scenario, drill.review, rows)
    return { ...clause, evidence: passes.find(isEvidence) }
  })
}

/** Whether a scenario tested a server, passed, and shows all of these facts. */
export function showsFacts(
  needs: readonly string[],
  scenario: ScenarioRun,
  review: Review,
  rows: readonly Row[] = [],
): boolean {
  const { name, result, objectives, numbers, timeline, disasters = [] } = scenario.verdict
  const hasMet = (id: string) => objectives.some((each) => each.id === id && each.result === 'met')
  const unmet = rows.filter(({ status }) => status !== 'met')
  // "Drills match the real cluster" is the only row with evidence and no demand.
  const isOtherCluster = unmet.some(({ demand, evidence }) => !demand && evidence[0])
  const facts: Readonly<Record<string, boolean | undefined>> = {
    'all-met': !isOtherCluster && unmet.every(({ demand }) => demand === undefined),
    corrected: unmet.every(({ demand }) => demand !== undefined),
    writes: numbers.writesAcknowledged > 0,
    backup: 'backup' in scenario.plan,
    isolated: hasMet('isolated'),
    'secrets-read': hasMet('secrets-read'),
    // The team's own backup job, or a page that starts a node, is no recovery plan.
    'user-procedure':
      !isOtherCluster &&
      disasters.some(
        (each) =>
          each.kind === 'total-loss' &&
          timeline.steps.some(
            ({ origin, outcome, procedure, listedAs = procedure }) =>
              origin === 'user' && outcome === 'done' && each.procedures?.includes(listedAs),
          ),
      ),
    'full-restore': disasters.some((each) => each.kind === 'total-loss' && each.procedures?.[0]),
    ...Object.fromEntries(
      Object.entries(SCENARIOS).map(([fact, own]) => [fact, isBuiltIn(scenario) && name === own]),
    ),
    approver: review.approver !== '',
    reason: review.reason !== '',
    reported: review.reportedTo !== '',
  }
  const isShown = (need: string) => need.split(' or ').some((fact) => facts[fact])
  return result === 'passed' && !scenario.kind.hasNoServer && needs.every(isShown)
}
