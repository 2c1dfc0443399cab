/** Where clusters run. Other folders import only this file, and use clusters by their capabilities. */

import type { Cluster } from '../cluster/cluster.ts'
import type { Target } from '../cluster/target.ts'
import type { Engine } from '../docker/engine.ts'
import { removeRun } from '../docker/sweep.ts'
import { say } from '../lib/say.ts'
import { Secret } from '../lib/secret.ts'
import { messageOf } from '../lib/until.ts'
import type { ClusterOptions } from '../record/plan.ts'
import { DockerCluster } from './docker/docker-cluster.ts'
import { startCluster } from './docker/start.ts'
import { DOCKER } from './docker/target.ts'
import { LocalCluster } from './kubernetes/local/local-cluster.ts'
import {
  reinstallVault,
  type StartOptions,
  startKubernetesCluster,
} from './kubernetes/local/start.ts'
import { KUBERNETES } from './kubernetes/target.ts'

export { COMPOSE_USAGE, writeCompose } from './docker/compose.ts'
export { adaptValues } from './kubernetes/values.ts'
export { findingsInValues } from './kubernetes/values-findings.ts'

/** All targets. The first is the default. */
export const TARGETS: readonly [Target, ...Target[]] = [DOCKER, KUBERNETES]

/** The target with this name; by default the first. */
export function targetNamed(name: string = TARGETS[0].name): Target {
  const target = TARGETS.find((each) => each.name === name)
  if (target === undefined) throw new RangeError(`there is no target "${name}"`)
  return target
}

/** The target on which a cluster with these options runs. */
export const targetOf = ({ target }: ClusterOptions): Target => targetNamed(target)

/** Starts a cluster on the target that its options name. When that fails, everything is removed. */
export async function startAnyCluster(engine: Engine, options: StartOptions): Promise<Cluster> {
  const start = options.cluster.kubernetes === undefined ? startCluster : startKubernetesCluster
  try {
    return await start(engine, options)
  } catch (error) {
    await removeRun(engine.docker, options.run)
    throw error
  }
}

/** Whether {@link replaceCluster} is worth a try: it is faster than a new start. */
export const isReplaceable = (cluster: Cluster): boolean => cluster instanceof LocalCluster

/**
 * Installs a new cluster in the place of a used one, with its `run`. Nothing of the used one is left.
 * @returns `undefined` if that did not work; the caller then removes the used one
 */
export async function replaceCluster(
  used: Cluster,
  options: Omit<StartOptions, 'run'>,
): Promise<Cluster | undefined> {
  if (!(used instanceof LocalCluster)) return undefined
  // An error of the options, such as in the user's values, comes again at the new start.
  return reinstallVault(used, { ...options, run: used.data.run }).catch((error) => {
    if (!options.signal?.aborted) say(`a new Kubernetes is started, because: ${messageOf(error)}`)
    return undefined
  })
}

/** The cluster as JSON, secrets in plaintext: for a file that only its user can read. */
export const saveCluster = ({ data }: Cluster): string =>
  JSON.stringify(data, function (this: Record<string, unknown>, key, value) {
    const original = this[key] // `value` is masked already
    return original instanceof Secret ? { secret: original.reveal() } : value
  })

/** Connects to the running cluster that {@link saveCluster} has described. */
export function loadCluster(docker: Engine['docker'], json: string): Cluster {
  const data = JSON.parse(json, (_, value) =>
    typeof value?.secret === 'string' ? new Secret(value.secret) : value,
  )
  return data.options.kubernetes === undefined
    ? new DockerCluster(docker, data)
    : new LocalCluster(docker, data)
}
