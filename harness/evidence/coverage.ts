import { readCatalogue } from '../drill/plan/catalogue.ts'
import { findUnmetNeed } from '../drill/plan/needs.ts'
import { resolveScenarioObjectives } from '../drill/plan/plan-applications.ts'
import { findSkipReason } from '../drill/plan/skip-reasons.ts'
import { buildSystem, type System } from '../drill/plan/system.ts'
import type { Plan } from '../drill/record/plan.ts'
import { suggestName } from '../lib/nearest.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { isNamed, TIMED } from '../project/objectives.ts'
import { applyTargetObjectives, type Project } from '../project/project.ts'
import { type Requirement, readRequirements } from '../project/requirements.ts'
import { isBuiltIn } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { resolveAmounts } from '../sandbox/synthetic/count.ts'
import { TARGETS } from '../sandbox/targets.ts'
import { describeObjective } from '../verdict/judge/describe-objective.ts'
import { coversSize, type Size } from '../verdict/record/amounts.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import type { NotApplicable } from '../verdict/record/run-header.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { isInvalid, type VerifiedRun } from './verify.ts'

/** What a project wants to be tested, and the scenarios that test it. */
export type Coverage = {
  readonly project: Project
  /** The objectives in the project file, except for informational per-scenario objectives. */
  readonly objectives: readonly CoverageRow[]
  /** The entries of the project's requirements file. */
  readonly requirements: readonly CoverageRow[]
}

export type CoverageRow = {
  /** `RTO`, or the title of a requirement. */
  readonly title: string
  /** The limit as text, such as `30 min` or `0.1 %`. */
  readonly target: string | undefined
  readonly source: string
  /** The scenarios that test this row. Empty if `notTested` is set. */
  readonly tests: readonly Test[]
  readonly notTested?: string | undefined
}

/** A scenario that tests a coverage row, and the objectives that its runs must enforce to count. */
type Test = {
  readonly scenario: string
  readonly isBuiltIn: boolean
  readonly objectives: readonly Objective[]
  /** The project's data size and bandwidth. Runs with less data or more bandwidth do not count. */
  readonly size: Size
  /** Why the scenario does not apply to the project. If set, none of its runs is evidence. */
  readonly notApplicable: string | undefined
}

/**
 * Finds the scenarios that test each objective and each requirement of a project. A scenario has
 * the limits of the first target on which it runs.
 * @throws {WrongInput} for a scenario file that cannot be read, and for a requirement whose scenario
 *   does not exist or does not enforce its limit
 */
export async function readCoverage(project: Project): Promise<Coverage> {
  const { scenarios, userScenarios, broken } = await readCatalogue([], project)
  if (broken.length > 0) {
    throw new WrongInput(broken.map(({ file, why }) => `${file}: ${why}`).join('\n'))
  }
  const systems = TARGETS.map((each) =>
    buildSystem(applyTargetObjectives(each.name, project), each),
  )
  const usual = systems[0] as System
  const amounts = await resolveAmounts(project)
  const all = [...scenarios].map(([name, scenario]) => {
    const system =
      systems.find((each) => !findUnmetNeed(each.target, scenario, each.runbook)) ?? usual
    const there = system.project
    const objectives = resolveScenarioObjectives(name, scenario, there).filter(
      (each) => !each.isInformational,
    )
    const notApplicable = findSkipReason(name, scenario, system)?.why
    const isBuiltIn = !userScenarios.includes(name)
    const { synthetic = amounts, bandwidth = project.backups.bandwidth } = scenario.cluster ?? {}
    const size = { synthetic, bandwidth }
    const test = { scenario: name, isBuiltIn, objectives, size, notApplicable }
    const stated = objectives
      .filter((each) => !scenario.objectives?.includes(each) && isStated(each, name, there))
      // A scenario that brings its own example applications does not test the user's.
      .filter(({ kind }) => kind !== 'application' || scenario.applications === undefined)
      .map((objective) => ({ objective, test }))
    return { test, stated }
  })
  const tests = all.map(({ test }) => test)
  const stated = all.flatMap((each) => each.stated)
  const informational = buildInformationalRows(usual.project)
  return {
    project,
    objectives: [...buildObjectiveRows(stated), ...informational],
    requirements: readRequirements(project).map((each) => buildRequirementRow(each, tests)),
  }
}

/** Lists informational objectives as untested, so that a report without an RTO shows the gap. */
function buildInformationalRows({ objectives, file = '' }: Project): readonly CoverageRow[] {
  const { rto, rpo, failover, alert, latency } = objectives
  const all = { RTO: rto, RPO: rpo, Failover: failover, 'Time to alert': alert, SLO: latency }
  const notTested = 'the objective is informational in the project file, so no run enforces it'
  return Object.entries(all).flatMap(([title, stated]) => {
    if (!(stated && 'informational' in stated && stated.informational)) return []
    const target = 'limit' in stated ? formatMs(stated.limit) : undefined
    return { title, target, source: stated.source ?? file, tests: [], notTested }
  })
}

/** Returns whether the project states an objective, as opposed to a default derived from the RTO. */
function isStated({ id }: Objective, scenario: string, { objectives }: Project): boolean {
  const entries = objectives['per-scenario'].filter(({ scenarios }) =>
    scenarios.some((name) => isNamed(scenario, name)),
  )
  return !(id in TIMED) || [objectives, ...entries].some((entry) => id in entry)
}

const ORDER = ['rto', 'rpo', 'failover', 'p99', 'errors']

/** Builds a row for each limit. Among rows with the same title, the most tested comes first. */
function buildObjectiveRows(
  stated: readonly { readonly objective: Objective; readonly test: Test }[],
): readonly CoverageRow[] {
  const described = stated.map(({ objective, test }) => {
    const { label, target } = describeObjective(objective)
    // Labels vary among alerts and among failovers. Use one title each, so that they share a row.
    const usual = objective.id === 'failover' ? 'Failover' : label
    const title = objective.kind === 'alert' ? 'Time to alert' : usual
    const rank = ORDER.includes(objective.id) ? ORDER.indexOf(objective.id) : ORDER.length
    return { about: { title, target, source: objective.source ?? '' }, rank, objective, test }
  })
  return [...Map.groupBy(described, ({ about }) => JSON.stringify(about)).values()]
    .flatMap((same) => {
      const tests = [...Map.groupBy(same, ({ test }) => test)].map(([test, all]) => {
        return { ...test, objectives: all.map(({ objective }) => objective) }
      })
      return same.slice(0, 1).map(({ about, rank }) => ({ rank, row: { ...about, tests } }))
    })
    .sort(
      (a, b) =>
        a.rank - b.rank ||
        a.row.title.localeCompare(b.row.title) ||
        b.row.tests.length - a.row.tests.length,
    )
    .map(({ row }) => row)
}

function buildRequirementRow(requirement: Requirement, all: readonly Test[]): CoverageRow {
  const { title, source, limit, place, 'not-tested': notTested } = requirement
  const target = describeLimit(requirement)
  const tests = requirement.scenarios.map((name) => {
    const test = all.find(({ scenario }) => scenario === name)
    if (test === undefined) {
      const names = all.map(({ scenario }) => scenario)
      const advice = suggestName(name, names, '"./drill list" shows all')
      throw new WrongInput(`${place}: there is no scenario "${name}"; ${advice}`)
    }
    if (limit === undefined || notTested !== undefined) return { ...test, objectives: [] }
    const objectives = test.objectives.filter((each) => getObjectiveLimit(each) === limit.value)
    if (objectives.length > 0) return { ...test, objectives }
    throw new WrongInput(
      `${place}: ${name} enforces no limit of ${target}; set one below objectives.per-scenario in the project file`,
    )
  })
  return { title, target, source, notTested, tests: notTested === undefined ? tests : [] }
}

/** Formats a limit: `15 min`, `0.1 %`, `30 s (regression guard)`. */
export function describeLimit({ limit, 'limit-source': source }: Requirement): string | undefined {
  if (limit === undefined) return undefined
  const { unit, value } = limit
  const text = unit === 'ms' ? formatMs(value) : `${Number((100 * value).toPrecision(6))} %`
  return source === undefined ? text : `${text} (${source})`
}

const getObjectiveLimit = (objective: Objective): number | undefined =>
  objective.kind === 'no-outage' ? objective.ignoreBelowMs : describeObjective(objective).limit

/** Groups the scenarios of a row that do not apply to the project by their reason. */
export const groupNotApplicable = ({ tests }: CoverageRow): readonly NotApplicable[] =>
  [...Map.groupBy(tests, ({ notApplicable }) => notApplicable)].flatMap(([why, same]) =>
    why === undefined ? [] : { why, scenarios: same.map(({ scenario }) => scenario) },
  )

/** The result of a scenario as evidence for a row. */
export type Evidence = {
  readonly scenario: string
  readonly product: string
  readonly drill: VerifiedRun
  /** A `looser` run passed with a looser limit or less data than the project has now. */
  readonly result: Verdict['result'] | 'invalid' | 'looser'
}

/**
 * Finds the last result of each scenario of a row, on each product. A `looser` pass never replaces
 * another result, and within one run a pass never replaces a failure.
 * @param drills sorted from oldest to newest
 */
export function findLastResults(
  { tests }: CoverageRow,
  drills: readonly VerifiedRun[],
  project: Project,
): readonly Evidence[] {
  const all = drills.flatMap((drill) =>
    drill.run.scenarios
      .flatMap((run): readonly Evidence[] => {
        const { name: scenario, result } = run.entry
        const test = tests.find((each) => matchesTest(run, each))
        if (test === undefined || test.notApplicable !== undefined) return []
        const about = { scenario, product: run.plan.product, drill }
        if (isInvalid(drill)) return [{ ...about, result: 'invalid' }]
        const isStrict = isAsStrict(run, test, project)
        return [{ ...about, result: result === 'passed' && !isStrict ? 'looser' : result }]
      })
      .sort((a, b) => Number(b.result === 'passed') - Number(a.result === 'passed')),
  )
  const bySeries = Map.groupBy(all, ({ scenario, product }) => `${scenario} ${product}`)
  return [...bySeries.values()].flatMap(
    (series) => series.findLast(({ result }) => result !== 'looser') ?? series.slice(-1),
  )
}

/** Returns whether a scenario ran with a looser limit or less data than the project demands. */
export const wasLooser = (run: ScenarioRun, { objectives, project }: Coverage): boolean =>
  objectives
    .flatMap(({ tests }) => tests.filter((test) => matchesTest(run, test)))
    .some((test) => !isAsStrict(run, test, project))

/** Whether a run is of this test's scenario. A user's scenario never matches a built-in one. */
const matchesTest = (run: ScenarioRun, test: Test): boolean =>
  run.entry.name === test.scenario && isBuiltIn(run) === test.isBuiltIn

/** Whether a run had strict enough limits and enough data. A live cluster always has enough. */
function isAsStrict(run: ScenarioRun, { objectives, size }: Test, project: Project): boolean {
  const plan = run.plan as Plan // only a drill has the name of a scenario
  const hasData = run.verdict.cluster !== undefined || coversSize(plan.cluster ?? {}, size)
  return hasData && objectives.every((wanted) => enforces(plan, wanted, project))
}

/** Returns whether a run was judged against this objective, or a stricter one. */
function enforces(plan: Plan, wanted: Objective, { site }: Project): boolean {
  const enforced = plan.objectives.filter(
    ({ kind, isInformational }) => kind === wanted.kind && !isInformational,
  )
  // Fall back to any alert objective, because the user's alerts have IDs of their own.
  const judged =
    enforced.find(({ id }) => id === wanted.id) ?? enforced.find(({ kind }) => kind === 'alert')
  if (judged === undefined) return false
  return (
    (getObjectiveLimit(judged) ?? Infinity) <= (getObjectiveLimit(wanted) ?? Infinity) &&
    assumedMs(judged, plan.site?.provisioningMs) >= assumedMs(wanted, site['provisioning-time'])
  )
}

/** Returns the time that is assumed rather than measured, such as the provisioning of hosts. */
function assumedMs(objective: Objective, provisioningMs = 0): number {
  if (objective.kind === 'rpo') return objective.backupEveryMs ?? 0
  if (objective.kind === 'recovery') return objective.includesManualSteps ? provisioningMs : 0
  return objective.kind === 'repair' ? provisioningMs : 0
}

/** Lists the dates of manual duties that the project file records, such as `2026-10-02`. */
export const listDutyDates = ({ site, runbook }: Project): readonly (readonly [string, string])[] =>
  Object.entries({
    'Recovery keys last rotated': site['keys-rotated'],
    'Runbook last reviewed': runbook.reviewed,
  }).flatMap(([what, day]) => (day === undefined ? [] : [[what, day] as const]))
