/** The sandbox targets. Other folders reach Docker and Kubernetes only through this file. */

import type { Cluster } from '../cluster/cluster.ts'
import type { Target } from '../cluster/target.ts'
import { getErrorMessage } from '../lib/error-message.ts'
import { say } from '../lib/say.ts'
import { Secret } from '../lib/secret.ts'
import { DockerCluster } from './docker/docker-cluster.ts'
import { startCluster } from './docker/start.ts'
import { DOCKER } from './docker/target.ts'
import type { Engine } from './engine/engine.ts'
import { removeRun } from './engine/sweep.ts'
import { LocalCluster } from './kubernetes/local/local-cluster.ts'
import { reinstallVault, startKubernetesCluster } from './kubernetes/local/start.ts'
import { KUBERNETES } from './kubernetes/target.ts'
import type { SandboxOptions } from './stack.ts'

export { inferSettingsFromValues } from './kubernetes/values-findings.ts'

/** A target, with the functions that create its clusters. */
type Row = {
  readonly target: Target
  readonly start: (engine: Engine, options: SandboxOptions) => Promise<Cluster>
  /** Reconnects to a running cluster from its saved `data`. */
  readonly load: (docker: Engine['docker'], data: never) => Cluster
  /** Reinstalls Vault on a used cluster's infrastructure, if that is faster than `start`. */
  readonly replace?: (used: never, options: SandboxOptions) => Promise<Cluster>
}

const ROWS: readonly [Row, ...Row[]] = [
  { target: DOCKER, start: startCluster, load: (docker, data) => new DockerCluster(docker, data) },
  {
    target: KUBERNETES,
    start: startKubernetesCluster,
    load: (docker, data) => new LocalCluster(docker, data),
    replace: reinstallVault,
  },
]

/** The first target is the default. */
export const TARGETS: readonly [Target, ...Target[]] = [
  ROWS[0].target,
  ...ROWS.slice(1).map(({ target }) => target),
]

function getTargetRow(name: string = TARGETS[0].name): Row {
  const row = ROWS.find(({ target }) => target.name === name)
  if (row === undefined) throw new RangeError(`there is no target "${name}"`)
  return row
}

/** Returns the target with this name, or the default target if no name is given. */
export const getTarget = (name?: string): Target => getTargetRow(name).target

/** Starts a cluster on the target that its options name. When that fails, everything is removed. */
export async function startAnyCluster(engine: Engine, options: SandboxOptions): Promise<Cluster> {
  try {
    return await getTargetRow(options.cluster.target).start(engine, options)
  } catch (error) {
    await removeRun(engine.docker, options.run)
    throw error
  }
}

/** Whether the cluster's target supports {@link replaceCluster}. */
export const isReplaceable = ({ target }: Pick<Cluster, 'target'>): boolean =>
  getTargetRow(target.name).replace !== undefined

/**
 * Replaces a used cluster with a fresh installation under the same run ID.
 * @returns `undefined` on failure; the caller must then remove the used cluster
 */
export async function replaceCluster(
  used: Cluster,
  options: Omit<SandboxOptions, 'run'>,
): Promise<Cluster | undefined> {
  const { replace } = getTargetRow(used.target.name)
  // Do not rethrow: the caller starts a new cluster, which fails too if the options are wrong.
  return replace?.(used as never, { ...options, run: used.data.run }).catch((error) => {
    if (!options.signal?.aborted)
      say(`${used.target.title} cannot be reused, and is started again: ${getErrorMessage(error)}`)
    return undefined
  })
}

/** Serializes a cluster with its secrets in plaintext. Store the result only in a private file. */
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
  return getTargetRow(data.options.target).load(docker, data as never)
}
