import { DURATION, parseMs } from '../../lib/time.ts'
import { findSettingValue, findStorageBlock } from '../../project/user-config.ts'
import type { ClusterOptions, UserConfig } from '../../spec/cluster-options.ts'
import { scalar } from './adapt-config.ts'

/**
 * Gives a cluster the fastest Raft timing, also in the user's configuration.
 * @param wanted the scenario's own options. A timing among them is part of what it tests, and stays.
 */
export function speedUpRaft(cluster: ClusterOptions, wanted: ClusterOptions): ClusterOptions {
  const { raftMultiplier = 1, autopilotMs = 500 } = wanted
  const config =
    cluster.config &&
    replaceStorageSettings(cluster.config, {
      performance_multiplier: `${raftMultiplier}`,
      autopilot_reconcile_interval: `${autopilotMs}ms`,
      autopilot_update_interval: `${autopilotMs}ms`,
    })
  return { ...cluster, raftMultiplier, autopilotMs, ...(config && { config }) }
}

function replaceStorageSettings(config: UserConfig, values: Readonly<Record<string, string>>) {
  const storage = findStorageBlock(config)
  const kept = (storage?.settings ?? []).filter(({ name }) => !Object.hasOwn(values, name))
  const added = Object.entries(values).map(([name, value]) => scalar(name, value))
  const settings = config.settings.map((each) =>
    each === storage ? { ...each, settings: [...kept, ...added] } : each,
  )
  return { ...config, settings }
}

/** How long a node must be healthy before autopilot promotes it. A leader that is younger skips this. */
export const STABILIZATION_MS = 10_000

/** Whether autopilot acts while its leader is too young to demand {@link STABILIZATION_MS}. */
export function promotesEarly({ autopilotMs, config }: ClusterOptions): boolean {
  const written = findSettingValue(findStorageBlock(config), 'autopilot_reconcile_interval') ?? ''
  // The servers also accept a number of seconds, and read 0 as the default.
  const withUnit = /^\d+$/.test(written) ? `${written}s` : written
  const isValid = DURATION.test(withUnit) && /[1-9]/.test(withUnit)
  return (isValid ? parseMs(withUnit) : (autopilotMs ?? STABILIZATION_MS)) < STABILIZATION_MS
}

/**
 * Returns the options of the server that forms a cluster, if it needs faster ones than the project's.
 * The default timing takes 5 to 10 s for the first election, and 20 s for the promotions.
 */
export function planFounder(options: ClusterOptions): ClusterOptions | undefined {
  const { nodes, raftMultiplier = 1, synthetic } = options
  // The restart of a single node costs the same election, and synthetic data would be loaded again.
  if (nodes === 1 || synthetic !== undefined) return undefined
  if (raftMultiplier === 1 && promotesEarly(options)) return undefined
  return speedUpRaft(options, { autopilotMs: 200 })
}
