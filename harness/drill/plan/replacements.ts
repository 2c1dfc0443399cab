import type { SandboxTarget } from '../../cluster/target.ts'
import { adaptConfig, type NodeOverrides } from '../../cluster/vault/adapt-config.ts'
import { describeKmsPlugin } from '../../cluster/vault/config.ts'
import type { Release } from '../../cluster/vault/products.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import {
  findSettings,
  findSettingValue,
  LOOPBACK,
  listListeners,
} from '../../project/user-config.ts'
import { needsKmsPlugin } from '../../sandbox/images/programs.ts'
import { getTarget } from '../../sandbox/targets.ts'
import type { ClusterOptions, Replacement, UserConfig } from '../../verdict/record/plan.ts'
import type { System } from './system.ts'

/**
 * Lists all differences between the user's files and what a cluster with these options runs.
 * @throws {WrongInput} with file and line, for a mistake that a replacement would hide
 */
export function planReplacements(
  cluster: ClusterOptions,
  release: Release,
  { replacements }: Pick<System, 'replacements'>,
): readonly Replacement[] {
  const { config, alerts } = cluster
  if (config !== undefined) refuseLoopback(config, getTarget(cluster.target))
  return [
    ...(replacements?.values ?? []),
    ...(config ? adaptConfig(config, buildPlaceholderNode(cluster, release)).replacements : []),
    ...((alerts && replacements?.alerts) ?? []),
  ]
}

/** Describes a sandbox node before it exists, with placeholders for its name and address. */
function buildPlaceholderNode(cluster: ClusterOptions, release: Release): NodeOverrides {
  const node = getTarget(cluster.target).buildOverrides(release, cluster)
  const plugin = { ...describeKmsPlugin(''), sha256: '<checksum>' }
  return needsKmsPlugin(release.product, release.version) ? { ...node, plugin } : node
}

/** Refuses a configuration whose nodes could not reach each other. */
function refuseLoopback(config: UserConfig, target: SandboxTarget): void {
  const locate = (line?: number) => `${config.file}${line ? `: line ${line}` : ''}`
  const [listener] = listListeners(config)
  if (listener?.isLoopback) {
    throw new WrongInput(
      `${locate(listener.block.line)}: the server listens only on loopback, so no other host reaches it; write address = "0.0.0.0:${listener.port}"`,
    )
  }
  if (!target.completesConfig && LOOPBACK.test(findSettingValue(config, 'cluster_addr') ?? '')) {
    throw new WrongInput(
      `${locate(findSettings(config, 'cluster_addr')[0]?.line)}: cluster_addr is on loopback, so no other node reaches this one; write the address of its host`,
    )
  }
}
