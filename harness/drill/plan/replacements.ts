import { adaptConfig, type NodeOverrides } from '../../cluster/vault/adapt-config.ts'
import { describeKmsPlugin } from '../../cluster/vault/config.ts'
import { hasFeature, type Release } from '../../cluster/vault/products.ts'
import { unquoteHcl } from '../../lib/hcl.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findSettings, type Listener, LOOPBACK, listListeners } from '../../project/user-config.ts'
import { getTarget } from '../../sandbox/targets.ts'
import type { ClusterOptions, UserConfig } from '../../spec/cluster-options.ts'
import type { Replacement } from '../../spec/replacement.ts'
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
  return [
    ...(replacements?.values ?? []),
    ...(config ? adaptToPlaceholder(config, cluster, release) : []),
    ...((alerts && replacements?.alerts) ?? []),
  ]
}

/** Adapts a configuration to a node that has placeholders for its name and address. */
function adaptToPlaceholder(config: UserConfig, cluster: ClusterOptions, release: Release) {
  const node = getTarget(cluster.target).buildOverrides(release, cluster)
  refuseLoopback(config, node)
  const plugin = { ...describeKmsPlugin(''), sha256: '<checksum>' }
  const hasPlugin = hasFeature(release, 'kmsPlugin')
  return adaptConfig(config, hasPlugin ? { ...node, plugin } : node).replacements
}

/** Refuses a configuration whose nodes could not reach each other. */
function refuseLoopback(config: UserConfig, { isPod, peers }: NodeOverrides): void {
  const { block, isLoopback, port } = listListeners(config)[0] as Listener
  if (isLoopback) {
    throw new WrongInput(
      `${config.file}: line ${block.line}: the server listens only on loopback, so no other host reaches it; write address = "0.0.0.0:${port}"`,
    )
  }
  const advertised = isPod ? [] : findSettings(config, 'cluster_addr')
  for (const { name, line, value = '' } of advertised.concat(
    findSettings(block, 'cluster_address'),
  )) {
    const isLocal = peers.length > 1 && LOOPBACK.test(unquoteHcl(value))
    if (!isLocal && !/\/\/(0\.0\.0\.0|\[::\])/.test(value)) continue
    throw new WrongInput(
      `${config.file}: line ${line}: ${name} is ${isLocal ? 'on loopback' : 'a wildcard address'}, so no other node reaches this one; set it to the node's own IP address or DNS name`,
    )
  }
}
