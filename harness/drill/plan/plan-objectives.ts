import { nearest } from '../../lib/nearest.ts'
import { formatMs, minutes, parseMs } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { hasAlertLimit, type ScenarioObjective, TIMED } from '../../project/objectives.ts'
import { type Project, whyRpoIsImpossible, whyRtoIsImpossible } from '../../project/project.ts'
import type { Procedure } from '../../runbook/procedure.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Plan, UserAlerts } from '../../verdict/record/plan.ts'
import type { Scenario } from '../scenario.ts'
import { objectivesWithApplications } from './plan-applications.ts'

/** `--limit rto=10min`, by the name of the objective. */
export type Limits = Readonly<Record<string, string>>

type Options = {
  readonly name: string
  readonly project: Project
  readonly limits: Limits
  readonly alerts?: UserAlerts | undefined
  /** The scenario asks for quick monitoring, and gets real time. */
  readonly isSlower: boolean
}

/** The objectives of one scenario, with the limits of the project and of the command line. */
export function planObjectives(scenario: Scenario, options: Options): readonly Objective[] {
  const { name, project, limits } = options
  const listed = scenario.objectives.map((objective) => adaptAlert(objective, options))
  return objectivesWithApplications(name, { ...scenario, objectives: listed }, project)
    .map((objective) => addSchedule(objective, project))
    .map((objective) => applyLimit(objective, limits))
}

/** Whether the user sets the limit for an alert of this scenario. Such a limit is in real time. */
export const hasUserAlertLimit = (
  { objectives }: Scenario,
  { name, project, limits }: Pick<Options, 'name' | 'project' | 'limits'>,
): boolean =>
  objectives.some(({ kind }) => kind === 'alert') &&
  ('alert' in limits || hasAlertLimit(name, project))

/** The alert that the project names has to fire instead of the scenario's. */
function adaptAlert(
  objective: ScenarioObjective,
  { name, project, alerts, isSlower }: Options,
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

/** An RPO with an explicit limit includes the project's backup schedule, too. */
const addSchedule = (objective: Objective, { backups: { every } }: Project): Objective =>
  objective.kind === 'rpo' && every !== undefined
    ? { backupEveryMs: every, ...objective }
    : objective

/** The name in `limits` that replaces the limit of this objective. `alert` names each alert. */
export function limitNameOf(objective: Objective, limits: Limits): string | undefined {
  return namesOf(objective).find((name) => Object.hasOwn(limits, name))
}

function namesOf(objective: Objective): readonly string[] {
  if (objective.kind === 'alert') return [objective.id, 'alert']
  const isOutage = objective.kind === 'no-outage' && objective.ignoreBelowMs > 0
  return isOutage || 'withinMs' in objective || 'atMost' in objective ? [objective.id] : []
}

/** A limit of the command line is always enforced. */
function applyLimit(objective: Objective, limits: Limits): Objective {
  const name = limitNameOf(objective, limits)
  if (name === undefined) return objective
  const text = limits[name] ?? ''
  const { isInformational: _, ...enforced } = objective
  const instead = (was: string) =>
    `--limit, instead of ${was}${objective.source === undefined ? '' : ` (${objective.source})`}`
  if ('atMost' in enforced) {
    const source = instead(`${Number((enforced.atMost * 100).toPrecision(6))} %`)
    return { ...enforced, atMost: parsePercentage(name, text), source }
  }
  if ('ignoreBelowMs' in enforced) {
    const source = instead(formatMs(enforced.ignoreBelowMs))
    return { ...enforced, ignoreBelowMs: parseMs(text), source }
  }
  if (!('withinMs' in enforced)) return objective
  return { ...enforced, withinMs: parseMs(text), source: instead(formatMs(enforced.withinMs)) }
}

function parsePercentage(name: string, text: string): number {
  if (/^\d{1,2}(\.\d+)? ?%$/.test(text)) return Number.parseFloat(text) / 100
  throw new WrongInput(`--limit ${name}=${text}: expected a percentage such as ${name}=0.1%`)
}

/** A built-in scenario for each name of an objective. */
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
export function checkLimits(plans: readonly Plan[], limits: Limits): void {
  const names = [...new Set(plans.flatMap(({ objectives }) => objectives.flatMap(namesOf)))]
  const unused = Object.keys(limits).find((name) => !names.includes(name))
  if (unused === undefined) return
  const theirs = `The chosen scenarios have: ${names.join(', ') || 'no objective with a limit'}`
  if (Object.hasOwn(EXAMPLES, unused) || Object.hasOwn(TIMED, unused)) {
    const wayOut = EXAMPLES[unused]
      ? `${EXAMPLES[unused]} has it`
      : 'objectives.per-scenario of the project file adds it'
    throw new WrongInput(
      `--limit ${unused}: no chosen scenario has this objective; ${wayOut}. ${theirs}`,
    )
  }
  const [near] = nearest(unused, [...names, ...Object.keys(EXAMPLES)])
  const advice = near === undefined ? '.' : `; did you mean "${near}"?`
  throw new WrongInput(`--limit: there is no objective "${unused}"${advice} ${theirs}`)
}

/**
 * @param repair the procedure that repairs the scenario's fault, if its manual steps are assumed
 * @throws {WrongInput} for an enforced objective that arithmetic rules out, and for an outage under
 *   load that no objective would judge
 */
export function checkObjectives(plan: Plan, scenario: Scenario, repair?: Procedure): void {
  const enforced = plan.objectives.filter(({ isInformational }) => !isInformational)
  const assumedMs = assumedTime(plan, scenario, repair)
  for (const objective of enforced) {
    const why = whyImpossible(objective, assumedMs)
    const source = objective.source === undefined ? '' : ` (limit from: ${objective.source})`
    if (why !== undefined) throw new WrongInput(`${plan.name}: ${why}${source}`)
  }
  const judgesOutage = enforced.some(({ kind }) => kind === 'recovery' || kind === 'no-outage')
  if (scenario.load && (scenario.fault ?? scenario.body) && !judgesOutage) {
    throw new WrongInput(
      `${plan.name}: the SLO is not enforced during an outage, so nothing would judge one; add failover(), rto() or noOutage()`,
    )
  }
}

function whyImpossible(objective: Objective, assumedMs: number): string | undefined {
  if (objective.kind === 'rpo') {
    return whyRpoIsImpossible(objective.withinMs, objective.backupEveryMs)
  }
  const isRto = objective.kind === 'recovery' && objective.includesManualSteps
  return isRto && assumedMs > 0 ? whyRtoIsImpossible(objective.withinMs, assumedMs) : undefined
}

/**
 * A lower bound for the time that is added to the measured RTO. It counts only faults that take all
 * nodes: after any other, service may return before the repair.
 */
function assumedTime({ site }: Plan, { fault = [] }: Scenario, repair?: Procedure): number {
  const kinds = [fault]
    .flat()
    .filter(({ kind, selector }) => selector === 'all' || kind.name === 'region-lost')
    .map(({ kind }) => kind.name)
  const needsHosts = kinds.includes('host-destroyed') || kinds.includes('region-lost')
  if (!needsHosts && !kinds.includes('kill')) return 0
  // Service may return with any command, so only the manual steps before the first one are certain.
  const steps = repair?.steps ?? []
  const first = steps.findIndex(({ blocks }) => blocks.length > 0)
  const manual = steps.slice(0, Math.max(0, first)).map((step) => minutes(step.minutes ?? 0))
  return manual.reduce((sum, ms) => sum + ms, needsHosts ? (site?.provisioningMs ?? 0) : 0)
}
