import type { Release, SandboxTarget } from '../../cluster/target.ts'
import { adaptConfig, type Sandbox } from '../../cluster/vault/adapt-config.ts'
import { listenersOf, settingsAt, valueAt } from '../../cluster/vault/user-config.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { LOOPBACK } from '../../project/listeners.ts'
import { needsKmsPlugin } from '../../sandbox/images/programs.ts'
import { targetNamed } from '../../sandbox/targets.ts'
import type { ClusterOptions, Replacement, UserConfig } from '../../verdict/record/plan.ts'
import type { System } from './system.ts'

/**
 * Lists all differences between the user's files and what a cluster with these options runs.
 * @throws {WrongInput} with file and line, for a mistake that a replacement would hide
 */
export function replacementsOf(
  cluster: ClusterOptions,
  release: Release,
  { replacements }: Pick<System, 'replacements'>,
): readonly Replacement[] {
  const { config, alerts } = cluster
  if (config !== undefined) checkConfig(config, targetNamed(cluster.target))
  return [
    ...(replacements?.values ?? []),
    ...(config ? adaptConfig(config, anyNodeOf(cluster, release)).replacements : []),
    ...((alerts && replacements?.alerts) ?? []),
  ]
}

/** Describes a sandbox node before it exists, with placeholders for its name and address. */
function anyNodeOf(cluster: ClusterOptions, release: Release): Sandbox {
  const plugin = needsKmsPlugin(release.product, release.version) ? '' : undefined
  const sandbox = targetNamed(cluster.target).sandboxOf(release, cluster, plugin)
  return { ...sandbox, plugin: sandbox.plugin && { ...sandbox.plugin, sha256: '<checksum>' } }
}

/** Refuses a configuration whose nodes could not reach each other. */
function checkConfig(config: UserConfig, target: SandboxTarget): void {
  const refuse = (line: number | undefined, why: string): never => {
    throw new WrongInput(`${config.file}: ${line ? `line ${line}: ` : ''}${why}`)
  }
  const [listener] = listenersOf(config)
  if (listener?.isLoopback) {
    refuse(
      listener.block.line,
      `the server listens only on loopback, so no other host reaches it; write address = "0.0.0.0:${listener.port}"`,
    )
  }
  if (!target.completesConfig && LOOPBACK.test(valueAt(config, 'cluster_addr') ?? '')) {
    refuse(
      settingsAt(config, 'cluster_addr')[0]?.line,
      'cluster_addr is on loopback, so no other node reaches this one; write the address of its host',
    )
  }
}
