import { findSimilarNames } from '../../lib/nearest.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import {
  findGeneralLimit,
  type LimitOptions,
  listOptionNames,
  listOverriddenNames,
  readLimit,
  resolveObjective,
} from '../../project/limits.ts'
import { applicationRecovery } from '../../project/objective-factories.ts'
import {
  findMistake,
  type ProjectObjective,
  type ScenarioObjective,
  TIMED,
} from '../../project/objectives.ts'
import { listOverrideSlots, listSlots } from '../../project/slots.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Plan } from '../record/plan.ts'
import { findScenarioFrame, formatFrame } from '../scenario/place.ts'
import { listObjectives, type Scenario } from '../scenario/scenario.ts'
import { InvalidScenario } from './invalid-scenario.ts'
import { chooseApplications, judgesApplications } from './plan-applications.ts'
import { listThresholds } from './plan-load.ts'
import { fitPeriods, isPlaced, nameSlots, placeSlot } from './scope-objectives.ts'
import type { System } from './system.ts'

/**
 * Returns the objectives of a scenario. It first decides which objectives there are, where they apply
 * and what their IDs are. Each then gets its limit.
 * @throws {InvalidScenario} if the scenario states a limit that cannot be read
 */
export function planObjectives(name: string, scenario: Scenario, system: System): Objective[] {
  const { project, overrides } = system
  const sources = { project, scenario: name, options: overrides.limit }
  const declared = listObjectives(scenario)
  for (const objective of declared) checkLimit(objective, name)
  const isSlower = needsRealTime(name, scenario, system)
  const inherited = Object.assign({}, ...scenario.objectives.map(getEnforcedSlo))
  const listed = [
    ...declared.map((each) => adaptAlert(each, name, system, isSlower)),
    // A scenario has an objective for applications if any application runs in it.
    ...(judgesApplications(scenario) ? [] : [applicationRecovery()]),
  ].flatMap((each) => {
    const owner = each.step === undefined ? { isStep: false } : { isStep: true, inherited }
    return listSlots(each, sources, owner).flatMap((slot) => placeSlot(slot, scenario, each))
  })
  const added = [
    ...listOverrideSlots(listed, sources, hasOnlyPlannedFailovers(declared)),
    ...listThresholds(scenario.load, system).map((objective) => ({ objective })),
  ].flatMap((slot) => (isPlaced(slot) ? slot : placeSlot(slot, scenario)))
  const { applications } = chooseApplications(name, scenario, project)
  const slots = [...listed, ...added].filter(
    ({ objective }) => objective.kind !== 'application' || applications !== undefined,
  )
  return fitPeriods(
    nameSlots(slots, sources).map((slot) => ({
      ...slot,
      objective: resolveObjective(slot, sources),
    })),
  )
}

function checkLimit(objective: ScenarioObjective, name: string): void {
  const mistake = findMistake(objective)
  if (mistake === undefined) return
  const frame = findScenarioFrame(mistake)
  throw new InvalidScenario(`${frame ? formatFrame(frame) : name}: ${mistake.message}`)
}

const getEnforcedSlo = (objective: ScenarioObjective): ProjectObjective['limits'] =>
  objective.kind === 'project' && !objective.isInformational ? objective.limits : undefined

function hasOnlyPlannedFailovers(objectives: readonly ScenarioObjective[]): boolean {
  const all = objectives.filter(
    (each) => (each.kind === 'project' ? each.name : each.id) === 'failover',
  )
  return all.length > 0 && all.every((each) => each.kind === 'project' && each.isPlanned)
}

/**
 * Whether a scenario with `quick` monitoring must run in real time instead. `quick` speeds up only
 * the built-in rules, so it would distort the user's rules, telemetry settings and alert limits.
 * An election with untuned Raft also outlasts the shortened rules, and would fire their alerts.
 */
export function needsRealTime(name: string, scenario: Scenario, system: System): boolean {
  const { project, overrides, cluster } = system
  if (scenario.cluster?.monitoring !== 'quick') return false
  if (cluster.alerts || cluster.config || cluster.raftMultiplier !== 1) return true
  const sources = { project, scenario: name }
  const hasLimit =
    (overrides.limit?.alert ?? findGeneralLimit('alert', sources)) !== undefined ||
    listOverriddenNames(sources).includes('alert')
  return hasLimit && listObjectives(scenario).some(({ kind }) => kind === 'alert')
}

/** Switches an alert objective to the project's alert, or scales its limit to real time. */
function adaptAlert(
  objective: ScenarioObjective,
  name: string,
  { project, cluster: { alerts } }: System,
  isSlower: boolean,
): ScenarioObjective {
  if (objective.kind !== 'alert') return objective
  if (alerts) {
    const alert = project.alerts?.scenarios[name]
    const withinMs = alert === undefined ? undefined : alerts.withinMs[alert]
    if (alert === undefined || withinMs === undefined) return objective
    return { ...objective, id: `alert-${alert}`, source: 'your rule', alert, withinMs }
  }
  const { withinMs, lateMs = 0 } = objective
  return isSlower ? { ...objective, withinMs: lateMs + 10 * (withinMs - lateMs) } : objective
}

/** Returns the key of `limits` that applies to an objective. `alert` applies to every alert. */
export function findLimitName(objective: Objective, limits: LimitOptions): string | undefined {
  return listLimitNames(objective).find((name) => Object.hasOwn(limits, name))
}

const listLimitNames = (objective: Objective): readonly string[] =>
  readLimit(objective) === undefined ? [] : listOptionNames(objective)

/** For each objective name, a built-in scenario that has this objective. */
const EXAMPLES: Readonly<Record<string, string>> = {
  rto: 'full-restore',
  rpo: 'full-restore',
  failover: 'leader-crash',
  'repair-time': 'node-replacement',
  dns: 'region:failover',
  application: 'applications:repaired',
  p99: 'load-slo:small',
  errors: 'load-slo:small',
  alert: 'monitoring:sealed',
}

/** @throws {WrongInput} for a limit that would change no objective of these plans */
export function checkLimits(plans: readonly Plan[], limits: LimitOptions = {}): void {
  const names = [...new Set(plans.flatMap(({ objectives }) => objectives.flatMap(listLimitNames)))]
  const unused = Object.keys(limits).find((name) => !names.includes(name))
  if (unused === undefined) return
  const theirs = `Limits that you can set for the chosen scenarios: ${names.join(', ') || 'none'}`
  if (Object.hasOwn(EXAMPLES, unused) || Object.hasOwn(TIMED, unused)) {
    const hint = EXAMPLES[unused]
      ? `choose a scenario that has it, such as ${EXAMPLES[unused]}`
      : 'add it to objectives.overrides in the project file'
    throw new WrongInput(
      `--limit ${unused}: no chosen scenario has this objective; ${hint}. ${theirs}`,
    )
  }
  const [near] = findSimilarNames(unused, [...names, ...Object.keys(EXAMPLES)])
  const advice = near === undefined ? '.' : `; did you mean "${near}"?`
  throw new WrongInput(`--limit: there is no objective "${unused}"${advice} ${theirs}`)
}
