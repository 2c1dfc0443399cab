/** Decides which limit an objective has. `docs/reference/limits.md` has the order of the sources. */

import { formatMs, minutes, parseMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { getObjectiveName, type Objective } from '../verdict/record/objectives.ts'
import { getSloKey, isNamed, SLO, TIMED } from './objectives.ts'
import type { Project } from './project.ts'

/** Everything outside a scenario that can state a limit. */
export type LimitSources = {
  readonly project: Project
  /** The scenario's name, such as `region:failover`. A watch has none. */
  readonly scenario?: string
  /** The values of `--limit`, by the name of the objective. */
  readonly options?: LimitOptions | undefined
}

export type LimitOptions = Readonly<Record<string, string>>

/** A limit as one source states it, in milliseconds or as a share. */
export type Limit = {
  readonly limit: number
  readonly source?: string | undefined
  readonly informational?: boolean | undefined
  /** The backup interval that an override states for its RPO. */
  readonly backupEveryMs?: number | undefined
}

/** One objective of a plan, before it has its limit. */
export type Slot = {
  /** What is measured, where, and under which ID. */
  readonly objective: Partial<Objective> & Pick<Objective, 'id' | 'kind'>
  /** The name of the limit, such as `rto`, `p99-read` or `alert`. Unset if the objective has none. */
  readonly name?: string
  /** The limit that the scenario's code states. */
  readonly own?: Limit
  /** A step states `own` itself, so the project file does not replace it. */
  readonly isFixed?: true
  /** The scenario lists the objective as informational. Only an override or `--limit` enforces it. */
  readonly isInformational?: true
  /** The objective shows an informational override, which replaces no other limit. */
  readonly showsOverride?: true
}

/**
 * Returns an objective with its limit.
 * @throws {WrongInput} if the value of `--limit` cannot be read
 */
export function resolveObjective(slot: Slot, sources: LimitSources): Objective {
  const { objective, name } = slot
  if (name === undefined) return objective as Objective
  const { limit, source, informational } = findLimit(slot, name, sources)
  const backupEveryMs = objective.kind === 'rpo' ? findBackupInterval(slot, sources) : undefined
  return {
    ...objective,
    [getLimitField(objective)]: limit,
    ...(source !== undefined && { source }),
    ...(informational && { isInformational: true }),
    ...(backupEveryMs !== undefined && { backupEveryMs }),
  } as Objective
}

/** Takes the limit from the first source that states it. */
function findLimit(slot: Slot, name: string, sources: LimitSources): Limit {
  const { objective, own, isFixed, isInformational } = slot
  const asListed = (limit: Limit | undefined) =>
    limit && isInformational ? { ...limit, informational: true } : limit
  const general = asListed(findGeneralLimit(name, sources))
  const override = findOverride(name, sources, slot.showsOverride)
  // An override with only a backup interval replaces no limit.
  const isOverridden = listOverrides(sources)
    .flatMap((entry) => readEntry(entry, name, sources.project) ?? [])
    .some(({ informational = false }) => informational === (slot.showsOverride ?? false))
  const stated =
    (isFixed && asListed(own)) ??
    (isOverridden ? override : undefined) ??
    // The limit of alertWithin() describes a rule, and the project's describes what the team needs.
    (name === 'alert' ? general : undefined) ??
    asListed(own) ??
    override ??
    general ??
    (asListed(findDefaultLimit(name, sources)) as Limit)
  return readOption(objective, stated, sources.options) ?? stated
}

/** Returns the most specific override for the scenario that is enforced, or else informational. */
export const findOverride = (
  name: string,
  sources: LimitSources,
  isInformational = false,
): Limit | undefined =>
  listOverrides(sources)
    .map((entry) => readOverride(entry, name, sources))
    .find((limit) => limit !== undefined && (limit.informational ?? false) === isInformational)

/** Returns the limit of the target, or else that of the whole project. */
export const findGeneralLimit = (name: string, { project }: LimitSources): Limit | undefined =>
  listGeneralEntries(project)
    .map((entry) => readEntry(entry, name, project))
    .find((limit) => limit !== undefined)

const DEFAULT_LIMITS: Readonly<Record<string, Limit>> = {
  // This limit is short, since a drill may wait this long.
  application: { limit: minutes(2), source: 'default' },
  p99: { limit: 50, source: 'default', informational: true },
  errors: { limit: 0.001, source: 'default', informational: true },
}

const findDefaultLimit = (name: string, sources: LimitSources): Limit | undefined =>
  DEFAULT_LIMITS[name] ?? findOverride('rto', sources) ?? findGeneralLimit('rto', sources)

const findBackupInterval = ({ showsOverride }: Slot, sources: LimitSources): number | undefined =>
  findOverride('rpo', sources, showsOverride)?.backupEveryMs ?? sources.project.backups.every

type Entry = Partial<Project['objectives']['overrides'][number]>

/** Lists the entries that name the scenario, the most specific first. Of equals, the later is first. */
function listOverrides({ project, scenario }: LimitSources): readonly Entry[] {
  if (scenario === undefined) return []
  const rank = ({ scenarios = [], target }: Entry) =>
    2 * Number(scenarios.includes(scenario)) + Number(target !== undefined)
  return project.objectives.overrides
    .filter(({ target = project.target }) => target === project.target)
    .filter(({ scenarios = [] }) => scenarios.some((name) => isNamed(scenario, name)))
    .sort((a, b) => rank(a) - rank(b))
    .reverse()
}

/** Lists the entries for all scenarios of the target, the latest first, and then `objectives`. */
const listGeneralEntries = ({ objectives, target }: Project): readonly Entry[] => [
  ...objectives.overrides.filter((each) => !each.scenarios && each.target === target).reverse(),
  objectives,
]

/** An override with only a backup interval states the RPO that the scenario has without it. */
function readOverride(entry: Entry, name: string, sources: LimitSources): Limit | undefined {
  const { project } = sources
  const stated = readEntry(entry, name, project)
  const backupEveryMs = entry['backup-every']
  if (name !== 'rpo' || backupEveryMs === undefined) return stated
  const others = listOverrides(sources).flatMap((each) => readEntry(each, name, project) ?? [])
  const rpo =
    stated ?? others.find((each) => !each.informational) ?? findGeneralLimit(name, sources)
  return rpo && { ...rpo, backupEveryMs }
}

function readEntry(entry: Entry, name: string, { file = 'default' }: Project): Limit | undefined {
  if (Object.hasOwn(SLO, name)) {
    const { [getSloKey(name as keyof typeof SLO)]: limit, ...about } = entry.latency ?? {}
    const { source = file, informational } = about
    return limit === undefined ? undefined : { limit, source, informational }
  }
  if (name !== 'alert' && !Object.hasOwn(TIMED, name)) return undefined
  const stated: Limit | undefined = entry[name as keyof typeof TIMED | 'alert']
  return stated && { ...stated, source: stated.source ?? file }
}

/** Lists the limits that the overrides for a scenario state, those of the least specific entry first. */
export function listOverriddenNames(sources: LimitSources): readonly string[] {
  const names = [...Object.keys(TIMED), ...Object.keys(SLO), 'alert']
  const stated = listOverrides(sources)
    .toReversed()
    .flatMap((entry) => names.filter((name) => readOverride(entry, name, sources)))
  return [...new Set(stated)]
}

/** Returns the limit of `--limit`, which is always enforced. */
function readOption(
  objective: Slot['objective'],
  replaced: Limit,
  options: LimitOptions = {},
): Limit | undefined {
  const name = listOptionNames(objective).find((each) => Object.hasOwn(options, each))
  const text = name && options[name]
  if (name === undefined || text === undefined) return undefined
  const isShare = objective.kind === 'errors'
  const { limit, source } = replaced
  const was = isShare ? `${Number((limit * 100).toPrecision(6))} %` : formatMs(limit)
  return {
    limit: isShare ? parsePercentage(name, text) : parseMs(text),
    source: `--limit, instead of ${was}${source === undefined ? '' : ` (${source})`}`,
  }
}

function parsePercentage(name: string, text: string): number {
  if (/^\d{1,2}(\.\d+)? ?%$/.test(text)) return Number.parseFloat(text) / 100
  throw new WrongInput(`--limit ${name}=${text}: expected a percentage such as ${name}=0.1%`)
}

/** Lists the names by which `--limit` can set the limit of an objective, the most specific first. */
export const listOptionNames = (objective: Slot['objective']): readonly string[] => [
  ...new Set([objective.id, getObjectiveName(objective)]),
  ...(objective.kind === 'alert' ? ['alert'] : []),
]

/** Returns the limit of an objective, unless it has none that a source could replace. */
export function readLimit(objective: Objective): number | undefined {
  if ('threshold' in objective) return undefined // its limit is part of its name
  const limit: number | undefined = Reflect.get(objective, getLimitField(objective))
  return objective.kind === 'no-outage' && limit === 0 ? undefined : limit
}

export function getLimitField({ kind }: Pick<Objective, 'kind'>) {
  if (kind === 'errors') return 'atMost'
  return kind === 'no-outage' ? 'ignoreBelowMs' : 'withinMs'
}

/** Returns the requests per second that a project sets for a scenario, if it sets any. */
export const findRate = (scenario: string, project: Project): number | undefined =>
  [...listOverrides({ project, scenario }), ...listGeneralEntries(project)]
    .map(({ latency }) => latency?.rate)
    .find((rate) => rate !== undefined)
