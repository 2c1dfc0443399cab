import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { writeJson } from '../lib/replace-file.ts'
import { minutes, seconds } from '../lib/time.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import { TARGETS } from '../sandbox/targets.ts'
import { readJson } from '../verdict/record/files.ts'
import { isLeftIntact } from './clusters.ts'
import { DRILL } from './kind.ts'
import type { Plan } from './record/plan.ts'
import type { Scenario } from './scenario.ts'

/** Target → scenario → seconds, including the start of the cluster where the scenario needed one. */
const Durations = z.record(z.string(), z.record(z.string(), z.number().positive()))
type Durations = z.infer<typeof Durations>

/**
 * The durations of the built-in scenarios on two cores. Most of `nightly` and `large` were measured
 * in Docker, and the rest are estimates. Update them with `./drill report RUN --durations FILE`.
 */
const BUILT_IN = join(import.meta.dirname, 'durations.json')

/**
 * Returns a lookup of scenario durations, in milliseconds. The user's file overrides the built-in
 * file. If a scenario has no duration on this target, another target's duration is used.
 * @throws {WrongInput} if the user's file is missing or malformed
 */
export function readDurations(
  target = TARGETS[0].name,
  userFile?: string,
): (scenario: string) => number | undefined {
  const files = [userFile ?? [], BUILT_IN].flat().map((path) => readJson(path, Durations))
  const tables = [...files.map((file) => file[target]), ...files.flatMap(Object.values)]
  return (scenario) => {
    const found = tables.find((table) => table !== undefined && Object.hasOwn(table, scenario))
    return found && seconds(found[scenario])
  }
}

/**
 * Updates a durations file with the mean duration of each completed sandbox scenario.
 * @throws {WrongInput} if the file exists and is not a durations file
 */
export function recordDurations(path: string, scenarios: readonly ScenarioRun[]): void {
  const all: Durations = existsSync(path) ? readJson(path, Durations) : {}
  // A scenario that did not pass may have ended early, or waited for a timeout.
  const complete = scenarios.flatMap(({ kind, plan, verdict }) => {
    const { cluster, attended } = plan as Plan
    if (kind !== DRILL || !isLeftIntact(verdict) || attended) return []
    const { target = TARGETS[0].name } = cluster
    return { target, name: plan.name, ms: Date.parse(verdict.ended) - Date.parse(verdict.started) }
  })
  for (const [target, onTarget] of Map.groupBy(complete, ({ target }) => target)) {
    const means = [...Map.groupBy(onTarget, ({ name }) => name)].map(([name, same]) => {
      const sumMs = same.reduce((sum, { ms }) => sum + ms, 0)
      return [name, Math.ceil(sumMs / same.length / 1000)] as const
    })
    const entries = Object.entries({ ...all[target], ...Object.fromEntries(means) })
    all[target] = Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  }
  writeJson(path, all)
}

/** A constant, because all shards must compute the same split on different hosts. */
const RUNNER_CORES = 2
const UNKNOWN_MS = minutes(1)

/**
 * Splits scenarios into shards of similar duration: longest first, each goes to the shard with the
 * least work. A load scenario occupies the whole runner. Shards keep the order of `scenarios`.
 * @param cores how many cores one cluster keeps busy
 */
export function splitIntoShards(
  scenarios: ReadonlyMap<string, Pick<Scenario, 'takesMs' | 'load'>>,
  count: number,
  cores: number,
): readonly (readonly string[])[] {
  const costs = [...scenarios].map(([name, { takesMs = UNKNOWN_MS, load }]) => {
    return { name, cost: takesMs * (load === undefined ? cores : RUNNER_CORES) }
  })
  const shards = Array.from({ length: count }, () => ({ cost: 0, names: new Set<string>() }))
  for (const { name, cost } of costs.toSorted((a, b) => b.cost - a.cost)) {
    const least = shards.reduce((a, b) => (b.cost < a.cost ? b : a))
    least.cost += cost
    least.names.add(name)
  }
  return shards.map(({ names }) => [...scenarios.keys()].filter((name) => names.has(name)))
}
