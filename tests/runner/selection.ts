import { findSimilarNames } from '../../harness/lib/nearest.ts'
import { WrongInput } from '../../harness/lib/wrong-input.ts'

/**
 * The unit of filters, shards and results: a test file, or one run of a case. A file is not split,
 * because its tests may share a cluster.
 */
export type Item = {
  /** The name of a project in vitest.config.ts, without `:alone`. */
  readonly project: string
  /** The relative path of the file, or the ID of the run. */
  readonly name: string
  /** Neither `--all` nor its project selects the item, but only a part of its name. */
  readonly isOnDemand?: boolean
}

/** The projects of `./drill test`. They need no root, and beside Docker only ssh-keygen and basic programs. */
export const DEFAULT_PROJECTS = ['check', 'unit', 'e2e']

/** Returns the project that a Vitest project is a part of: `contract` for `contract:alone`. */
export const toProject = (name: string): string => name.replace(/:alone$/, '')

export type Selection = {
  /** Each is the name of a project, the name of an item, or else a part of such a name. */
  readonly filters: readonly string[]
  readonly all?: boolean
  /** `2/8` is the second of eight shards. */
  readonly shard?: string
}

/** Returns the selected items in their given order. @throws {WrongInput} if a filter or shard is empty */
export function select(items: readonly Item[], { filters, all, shard = '1/1' }: Selection) {
  const named = new Set(filters.flatMap((filter) => findItems(items, filter)))
  const wanted = items.filter((item) =>
    filters.length > 0 ? named.has(item) : isWantedWithoutFilter(item, all),
  )
  const [index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(shard)?.slice(1).map(Number) ?? []
  // Vitest's own shards consist of whole files, and one file has all cases.
  const selected = wanted.filter((_, i) => i % count === index - 1)
  if (selected.length > 0) return selected
  throw new WrongInput(`The shard "${shard}" has no tests. Use a value such as 1/2.`)
}

const isWantedWithoutFilter = ({ project, isOnDemand }: Item, all = false): boolean =>
  !isOnDemand && (all || DEFAULT_PROJECTS.includes(project))

/** Returns the lines that name what a run, or a project that it names, leaves out. */
export function describeLeftOut(items: readonly Item[], { filters, all }: Selection): string[] {
  const named = filters.flatMap((filter) => findItems(items, filter))
  const leftOut = items.filter((item) =>
    filters.length > 0
      ? filters.includes(item.project) && !named.includes(item)
      : !isWantedWithoutFilter(item, all),
  )
  const toFilter = ({ project, name, isOnDemand }: Item) =>
    isOnDemand ? `${name.split('/')[0]}/` : project
  const groups = [...Map.groupBy(leftOut, toFilter)].map(
    ([filter, { length }]) => `${filter} (${length})`,
  )
  if (groups.length === 0) return []
  return ['', `Not part of this run: ${groups.join(', ')}. To run one: ./drill test NAME`]
}

function findItems(items: readonly Item[], filter: string): readonly Item[] {
  const exact = items.filter(
    ({ project, name, isOnDemand }) => (filter === project && !isOnDemand) || filter === name,
  )
  const found = exact.length > 0 ? exact : items.filter(({ name }) => name.includes(filter))
  if (found.length > 0) return found
  const [near] = findSimilarNames(filter, [
    ...new Set(items.flatMap(({ project, name }) => [project, name])),
  ])
  throw new WrongInput(`No test matches "${filter}".${near ? ` Did you mean "${near}"?` : ''}`)
}
