import { minutes } from '../lib/time.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import type { Project } from './project.ts'

/** An objective of a scenario whose limit is in the project file. */
export type ProjectObjective = {
  readonly kind: 'project'
  readonly name: Name
  readonly isInformational?: true
  /** A failover without a fault: the limit is for the longest outage. */
  readonly isPlanned?: true
  /** The planned change restarts the leader. A single node has no failover then, so the RTO applies. */
  readonly restartsLeader?: true
}

/**
 * An entry of a scenario's `objectives`.
 * @example const common: readonly ScenarioObjective[] = [rto(), noLostWrites()]
 */
export type ScenarioObjective = Objective | ProjectObjective

type Entry = Project['objectives']['per-scenario'][number]
type Name = Exclude<keyof Entry, 'scenarios' | 'target' | 'backup-every' | 'alert'>
type Limit = { readonly limit: number } & About
type About = { readonly source?: string | undefined; readonly informational?: boolean | undefined }

/** How each time limit of the project file is judged. Its name is the id of the objective. */
export const TIMED = {
  rto: { kind: 'recovery', includesManualSteps: true },
  'automated-rto': { kind: 'recovery', includesManualSteps: false },
  'rto-after-alert': { kind: 'recovery', includesManualSteps: false, from: 'alert' },
  failover: { kind: 'recovery', includesManualSteps: false, isFailover: true },
  'repair-time': { kind: 'repair' },
  dns: { kind: 'dns' },
  application: { kind: 'application' },
  rpo: { kind: 'rpo' },
} as const satisfies Record<Exclude<Name, 'latency'>, Partial<Objective>>

/**
 * The objectives of one scenario in a project. Those that the scenario names get the project's limits,
 * and the project's entries for this scenario replace or add to them. No other limit is in force.
 * @param scenario its name, such as `region:failover`
 */
export function objectivesOf(
  scenario: string,
  listed: readonly ScenarioObjective[],
  project: Project,
): readonly Objective[] {
  const { objectives, backups } = project
  const entries = entriesFor(scenario, project).map((entry) =>
    entry['backup-every'] ? { rpo: objectives.rpo, ...entry } : entry,
  )
  const nameOf = ({ name, restartsLeader }: ProjectObjective): Name =>
    restartsLeader && project.server.nodes === 1 ? 'rto' : name
  const planned = listed.flatMap((each) =>
    each.kind === 'project' && each.isPlanned ? [each.name, nameOf(each)] : [],
  )
  const rto =
    entries.findLast((entry) => entry.rto && !isInformational(entry.rto))?.rto ?? objectives.rto
  const resolve = (name: Name, entry: Partial<Entry>): readonly Objective[] => {
    const source = project.file ?? 'default'
    if (name === 'latency') return sloOf(entry.latency, source)
    const { limit, ...about }: Limit = entry[name] ?? (name === 'application' ? USUAL_DELAY : rto)
    if (planned.includes(name)) {
      return [{ id: name, kind: 'no-outage', ignoreBelowMs: limit, ...aboutOf(about, source) }]
    }
    const backupEveryMs = name === 'rpo' ? (entry['backup-every'] ?? backups.every) : undefined
    const timed = { id: name, ...TIMED[name], withinMs: limit, ...aboutOf(about, source) }
    return [{ ...timed, ...(backupEveryMs && { backupEveryMs }) }]
  }
  const general = listed.flatMap((each) => {
    if (each.kind !== 'project') return each
    const about = each.isInformational && { isInformational: true }
    return resolve(nameOf(each), objectives).map((objective) => ({ ...objective, ...about }))
  })
  const specific = entries.flatMap((entry) =>
    NAMES.filter((name) => entry[name] !== undefined).flatMap((name) => {
      return resolve(name, entry).filter(({ id }) => name !== 'latency' || isStated(id, entry))
    }),
  )
  const forAlert = (objective: Objective, alert: Limit | undefined): readonly Objective[] => {
    if (objective.kind !== 'alert' || alert === undefined) return []
    return [{ ...objective, withinMs: alert.limit, ...aboutOf(alert, project.file ?? '') }]
  }
  const alerts = entries.flatMap(({ alert }) => general.flatMap((each) => forAlert(each, alert)))
  const limited = general.map((each) => forAlert(each, objectives.alert)[0] ?? each)
  return [...specific, ...alerts].reduce(addObjective, limited)
}

/** A drill waits this long for an application that never recovers, and not for the whole RTO. */
const USUAL_DELAY: Limit = { limit: minutes(2), source: 'default' }

const isInformational = ({ informational }: Limit): boolean => informational === true

const NAMES = [...Object.keys(TIMED), 'latency'] as readonly Name[]

/** Whether a project sets the limit for the alerts of a scenario. */
export const hasAlertLimit = (scenario: string, project: Project): boolean =>
  [project.objectives, ...entriesFor(scenario, project)].some(({ alert }) => alert !== undefined)

const entriesFor = (scenario: string, project: Project): readonly Entry[] =>
  project.objectives['per-scenario'].filter(
    ({ scenarios, target = project.target }) =>
      target === project.target && scenarios.some((name) => isNamed(scenario, name)),
  )

/** `region` names `region:failover`, too. */
export const isNamed = (scenario: string, name: string): boolean =>
  scenario === name || scenario.startsWith(`${name}:`)

/** An enforced objective replaces the one with its id. An informational one is added beside it. */
function addObjective(all: readonly Objective[], added: Objective): readonly Objective[] {
  if (!all.some(({ id }) => id === added.id)) return [...all, added]
  if (added.isInformational) return [...all, { ...added, id: `${added.id}-informational` }]
  return all.map((each) => (each.id === added.id ? added : each))
}

const aboutOf = ({ source, informational }: About, file: string) => ({
  source: source ?? file,
  ...(informational && { isInformational: true }),
})

/** Numbers of the SLO that a project does not state are reported against these, and fail no run. */
const USUAL_SLO = { p99: 50, errors: 0.001, about: { source: 'default', isInformational: true } }

function sloOf(slo: Entry['latency'] = {}, file: string): readonly Objective[] {
  const about = (stated?: number) => (stated === undefined ? USUAL_SLO.about : aboutOf(slo, file))
  const { p99: withinMs = USUAL_SLO.p99, errors: atMost = USUAL_SLO.errors } = slo
  const byOperation = (['read', 'write', 'list'] as const).flatMap((operation): Objective[] => {
    const withinMs = slo[operation]
    if (withinMs === undefined) return []
    const id = `p99-${operation}`
    return [{ id, kind: 'latency', percentile: 99, operation, withinMs, ...about(withinMs) }]
  })
  return [
    { id: 'p99', kind: 'latency', percentile: 99, withinMs, ...about(slo.p99) },
    { id: 'errors', kind: 'errors', atMost, ...about(slo.errors) },
    ...byOperation,
  ]
}

const isStated = (id: string, { latency = {} }: Entry): boolean =>
  Object.hasOwn(latency, id.replace('p99-', ''))

/** Returns the requests per second that a project sets for a scenario, if it sets any. */
export const findRate = (scenario: string, project: Project): number | undefined =>
  [project.objectives, ...entriesFor(scenario, project)]
    .map(({ latency }) => latency?.rate)
    .findLast((rate) => rate !== undefined)
