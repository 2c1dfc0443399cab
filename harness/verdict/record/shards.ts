import { isDeepStrictEqual } from 'node:util'
import { formatMs, hours } from '../../lib/time.ts'
import type { RunHeader, Shard } from './run-header.ts'

/** One call of `vault-drill run`: a shard, or a whole suite. A merged run has several. */
export type RunPart = {
  readonly header: RunHeader
  /** Names of the scenarios that have a plan. */
  readonly planned: readonly string[]
  /** When its first scenario started; ISO 8601. */
  readonly started: string
}

/** What the shards of one run have in common. */
const SHARED = ['suite', 'selection', 'settings', 'inputs', 'userScenarios'] as const

/**
 * How far apart the shards of one run may start. It allows CI retries, but not last night's run.
 */
const MAX_APART_MS = hours(12)

const getShard = ({ header }: RunPart): Shard => header.shard ?? { index: 1, count: 1 }

export const formatShard = ({ index, count }: Shard): string => `${index}/${count}`

/** Groups the shards that belong to one run. Shards that disagree end up in different groups. */
function groupShards(parts: readonly RunPart[]): readonly (readonly [RunPart, ...RunPart[]])[] {
  const groups = Map.groupBy(parts, (part) =>
    JSON.stringify([getShard(part).count, ...SHARED.map((field) => part.header[field])]),
  )
  return [...groups.values()] as [RunPart, ...RunPart[]][]
}

/**
 * Finds what is missing from a set of shards.
 * @returns the absent `shards`, the `scenarios` that no shard planned, and the scenarios that one
 *   host had `leftOut` and no other host ran with the same servers and settings
 */
export function findMissing(parts: readonly RunPart[]) {
  const groups = groupShards(parts)
  const shards = groups.flatMap((group) => {
    const { count } = getShard(group[0])
    return Array.from({ length: count }, (_, i) => ({ index: i + 1, count })).filter(
      ({ index }) => !group.some((part) => getShard(part).index === index),
    )
  })
  const scenarios = groups.flatMap((group) => {
    const known = group.flatMap(({ planned, header }) => [...planned, ...(header.leftOut ?? [])])
    return group[0].header.selection.scenarios.filter((name) => !known.includes(name))
  })
  const getSetup = ({ header }: RunPart) => [header.selection.servers, header.settings]
  const leftOut = parts.flatMap((part) => {
    const alike = parts.filter((other) => isDeepStrictEqual(getSetup(other), getSetup(part)))
    const ran = alike.flatMap(({ planned }) => planned)
    return (part.header.leftOut ?? []).filter((name) => !ran.includes(name))
  })
  return { shards, scenarios: [...new Set(scenarios)], leftOut: [...new Set(leftOut)].sort() }
}

/** Returns a sentence for each conflict between the parts of a merged run. */
export function findDisagreements(parts: readonly RunPart[]): readonly string[] {
  const whole = groupShards(parts).filter(
    (group) => new Set(group.map((part) => getShard(part).index)).size === getShard(group[0]).count,
  )
  const isInWhole = (part: RunPart) => whole.some((group) => group.includes(part))
  return parts.flatMap((a, i) =>
    parts.slice(i + 1).flatMap((b) => {
      // Shards of one suite must agree, unless both belong to complete runs (say, of two products).
      const areSiblings = a.header.suite === b.header.suite && !(isInWhole(a) && isInWhole(b))
      return compare(a, b, areSiblings).map(
        (what) => `${describeRunPart(a)} and ${describeRunPart(b)} ${what}`,
      )
    }),
  )
}

function compare(a: RunPart, b: RunPart, areSiblings: boolean): readonly string[] {
  const [first, second] = [a.header, b.header]
  const apartMs = Math.abs(Date.parse(a.started) - Date.parse(b.started))
  const fields = SHARED.filter((field) => !isDeepStrictEqual(first[field], second[field]))
  const inputs = Object.entries(first.inputs)
    .filter(([name, hash]) => (second.inputs[name] ?? hash) !== hash)
    .map(([name]) => name)
  const areOfOneSplit =
    first.shard !== undefined && first.shard.count === second.shard?.count && fields.length === 0
  const isTwice = areOfOneSplit && first.shard?.index === second.shard?.index
  const inBoth =
    areOfOneSplit && !isTwice ? a.planned.filter((name) => b.planned.includes(name)) : []
  return [
    !isDeepStrictEqual(first.code, second.code) && 'were run by different commits of vault-drill',
    apartMs > MAX_APART_MS &&
      `started ${formatMs(apartMs)} apart; the limit is ${formatMs(MAX_APART_MS)}`,
    inputs.length > 0 && `read different versions of ${inputs.join(', ')}`,
    areSiblings && fields.length > 0 && `differ in ${fields.join(', ')}`,
    isTwice && 'are the same shard',
    inBoth.length > 0 && `both ran ${[...new Set(inBoth)].join(', ')}`,
  ].filter((text) => text !== false)
}

const describeRunPart = ({ header: { id, shard } }: RunPart): string =>
  shard === undefined ? id : `${id} (shard ${formatShard(shard)})`
