import { minutes } from '../lib/time.ts'
import { isOfLoad, type Objective } from '../verdict/record/objectives.ts'
import type { Project } from './project.ts'

/** An objective of a scenario whose limit is in the project file. */
export type ProjectObjective = Pick<Objective, 'step' | 'periods'> & {
  readonly kind: 'project'
  readonly name: Name
  readonly isInformational?: true
  /** The limits of an SLO that replace those of the project. */
  readonly limits?: NonNullable<Entry['latency']>
  /** The failover is planned, so the limit applies to the longest outage. */
  readonly isPlanned?: true
  /** The procedure restarts the leader. A single node cannot fail over, so its limit is the RTO. */
  readonly restartsLeader?: true
}

/**
 * An entry of a scenario's `objectives`.
 * @example const common: readonly ScenarioObjective[] = [rto(), noLostWrites()]
 */
export type ScenarioObjective = Objective | ProjectObjective

/** Whether an objective judges the requests of k6. */
export const isSlo = (objective: ScenarioObjective): boolean =>
  objective.kind === 'project' ? objective.name === 'latency' : isOfLoad(objective)

type Entry = Project['objectives']['overrides'][number]
type Name = Exclude<keyof Entry, 'scenarios' | 'target' | 'backup-every' | 'alert'>
type Limit = { readonly limit: number } & About
type About = { readonly source?: string | undefined; readonly informational?: boolean | undefined }

/** How each time limit of the project file is judged. The key is the objective's ID. */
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
 * Resolves a scenario's objectives with the project's general limits. Entries of `overrides`
 * then replace objectives or add new ones. They leave a limit that a step states itself.
 * @param scenario the scenario's name, such as `region:failover`
 */
export function applyProjectLimits(
  scenario: string,
  listed: readonly ScenarioObjective[],
  project: Project,
): readonly Objective[] {
  const { objectives, backups } = project
  const stated = findEntries(scenario, project)
  const findLimit = (name: 'rto' | 'rpo') =>
    stated.map((entry) => entry[name]).findLast((limit) => limit && !isInformational(limit)) ??
    objectives[name]
  const entries = stated.map((entry) =>
    entry['backup-every'] ? { rpo: findLimit('rpo'), ...entry } : entry,
  )
  const chooseLimitName = ({ name, restartsLeader }: ProjectObjective): Name =>
    restartsLeader && project.server.nodes === 1 ? 'rto' : name
  const planned = listed.flatMap((each) =>
    each.kind === 'project' && each.isPlanned ? [each.name, chooseLimitName(each)] : [],
  )
  const isUnplanned = (name: Name) =>
    listed.some((each) =>
      each.kind === 'project' ? each.name === name && !each.isPlanned : each.id === name,
    )
  const rto = findLimit('rto')
  const resolve = (name: Name, entry: Partial<Entry>, isPlanned = false): readonly Objective[] => {
    const source = project.file ?? 'default'
    if (name === 'latency') return buildSloObjectives(entry.latency, source)
    const { limit, ...about }: Limit = entry[name] ?? (name === 'application' ? USUAL_DELAY : rto)
    if (isPlanned) {
      return [{ id: name, kind: 'no-outage', ignoreBelowMs: limit, ...attribute(about, source) }]
    }
    const backupEveryMs = name === 'rpo' ? (entry['backup-every'] ?? backups.every) : undefined
    const timed = { id: name, ...TIMED[name], withinMs: limit, ...attribute(about, source) }
    return [{ ...timed, ...(backupEveryMs && { backupEveryMs }) }]
  }
  const resolveStated = ({ limits }: ProjectObjective) => {
    const own = { latency: { source: 'the scenario', ...limits } }
    return resolve('latency', own).filter(({ id }) => isStated(id, own))
  }
  const ofScenario = listed
    .filter((each) => each.kind === 'project')
    .filter(({ step, isInformational }) => step === undefined && !isInformational)
    .flatMap(resolveStated)
  const general = listed.flatMap((each): readonly Resolved[] => {
    const isOfStep = each.step !== undefined
    if (each.kind !== 'project') return [{ ...each, isFixed: isOfStep && each.kind !== 'alert' }]
    const about = each.isInformational && { isInformational: true }
    const own = resolveStated(each).map((stated) => ({ ...stated, isFixed: isOfStep }))
    const inherited = each.name === 'latency' && isOfStep ? ofScenario : []
    const ofProject = resolve(chooseLimitName(each), objectives, each.isPlanned)
    const resolved = [inherited, ofProject].reduce(addMissingKinds, own)
    return resolved.map((objective) => ({ ...objective, ...about, ...getScope(each) }))
  })
  const specific = entries.flatMap((entry) =>
    NAMES.filter((name) => entry[name] !== undefined).flatMap((name) => {
      return resolve(name, entry, planned.includes(name) && !isUnplanned(name)).filter(
        ({ id }) => name !== 'latency' || isStated(id, entry),
      )
    }),
  )
  const forAlert = (objective: Objective, alert: Limit | undefined): readonly Objective[] => {
    if (objective.kind !== 'alert' || alert === undefined) return []
    return [{ ...objective, withinMs: alert.limit, ...attribute(alert, project.file ?? '') }]
  }
  const alerts = entries.flatMap(({ alert }) => general.flatMap((each) => forAlert(each, alert)))
  const limited = general.map((each) => forAlert(each, objectives.alert)[0] ?? each)
  return [...specific, ...alerts]
    .reduce(addObjective, limited)
    .map(({ isFixed: _, ...objective }: Resolved) => objective)
}

/** `isFixed` marks a limit that a step states itself. */
type Resolved = Objective & { readonly isFixed?: boolean }

const addMissingKinds = (
  all: readonly Resolved[],
  more: readonly Resolved[],
): readonly Resolved[] => [
  ...all,
  ...more.filter(({ kind }) => !all.some((each) => each.kind === kind)),
]

/** The default limit for application recovery. It is short, since a drill may wait this long. */
const USUAL_DELAY: Limit = { limit: minutes(2), source: 'default' }

const isInformational = ({ informational }: Limit): boolean => informational === true

const NAMES = [...Object.keys(TIMED), 'latency'] as readonly Name[]

/** Whether a project sets the limit for the alerts of a scenario. */
export const hasAlertLimit = (scenario: string, project: Project): boolean =>
  [project.objectives, ...findEntries(scenario, project)].some(({ alert }) => alert !== undefined)

/** Returns the entries that name a scenario, with the most specific one last. */
function findEntries(scenario: string, project: Project): readonly Entry[] {
  const rank = ({ scenarios = [], target }: Entry) =>
    2 * Number(scenarios.includes(scenario)) + Number(target !== undefined)
  return project.objectives.overrides
    .filter(({ target = project.target }) => target === project.target)
    .filter(({ scenarios = [] }) => scenarios.some((name) => isNamed(scenario, name)))
    .sort((a, b) => rank(a) - rank(b))
}

/** Whether `name` selects the scenario. `region` also selects `region:failover`. */
export const isNamed = (scenario: string, name: string): boolean =>
  scenario === name || scenario.startsWith(`${name}:`)

/** Adds an objective. An enforced one replaces each objective with the same ID, in its step. */
function addObjective(all: readonly Resolved[], added: Objective): readonly Resolved[] {
  const same = all.filter(({ id, isFixed }) => id === added.id && !isFixed)
  if (same.length === 0) return [...all, added]
  const inPlaceOf = (each: Objective): Objective => {
    if (each.kind !== 'no-outage' || added.kind !== 'recovery')
      return { ...added, ...getScope(each) }
    // A planned failover stays a limit for the longest outage.
    const { withinMs: ignoreBelowMs, source, isInformational } = added
    return { ...each, ignoreBelowMs, source, isInformational }
  }
  if (!added.isInformational)
    return all.map((each) => (same.includes(each) ? inPlaceOf(each) : each))
  return [...all, ...same.map((each) => ({ ...inPlaceOf(each), id: `${added.id}-informational` }))]
}

const getScope = ({ step, periods }: ScenarioObjective) => ({
  ...(step && { step }),
  ...(periods && { periods }),
})

const attribute = ({ source, informational }: About, file: string) => ({
  source: source ?? file,
  ...(informational && { isInformational: true }),
})

/** Informational defaults for the SLO limits that a project does not set. */
const USUAL_SLO = { p99: 50, errors: 0.001, about: { source: 'default', isInformational: true } }

function buildSloObjectives(slo: Entry['latency'] = {}, file: string): readonly Objective[] {
  const about = (stated?: number) => (stated === undefined ? USUAL_SLO.about : attribute(slo, file))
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

const isStated = (id: string, { latency = {} }: Partial<Entry>): boolean =>
  Object.hasOwn(latency, id.replace('p99-', ''))

/** Returns the requests per second that a project sets for a scenario, if it sets any. */
export const findRate = (scenario: string, project: Project): number | undefined =>
  [project.objectives, ...findEntries(scenario, project)]
    .map(({ latency }) => latency?.rate)
    .findLast((rate) => rate !== undefined)
