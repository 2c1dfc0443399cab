import { findStorageBlock } from '../../project/user-config.ts'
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
