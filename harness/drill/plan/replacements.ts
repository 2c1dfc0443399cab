import { adaptConfig, type NodeOverrides } from '../../cluster/vault/adapt-config.ts'
import { describeKmsPlugin } from '../../cluster/vault/config.ts'
import { hasFeature, products, type Release } from '../../cluster/vault/products.ts'
import { unquoteHcl } from '../../lib/hcl.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findSettings, type Listener, LOOPBACK, listListeners } from '../../project/user-config.ts'
import { getTarget } from '../../sandbox/targets.ts'
import type { ClusterOptions, UserConfig } from '../../spec/cluster-options.ts'
import type { Replacement } from '../../spec/replacement.ts'
import type { System } from './system.ts'

type Releases = Release & { readonly upgradeTo?: string | undefined }

/**
 * Lists all differences between the user's files and what a cluster with these options runs.
 * @throws {WrongInput} with file and line, for a mistake that a replacement would hide
 */
export function planReplacements(
  cluster: ClusterOptions,
  release: Releases,
  system: Partial<Pick<System, 'replacements' | 'files' | 'overrides'>>,
): readonly Replacement[] {
  const { config, alerts } = cluster
  const { replacements } = system
  return [
    ...(replacements?.values ?? []),
    ...planAdditions(cluster, release, system),
    ...(config ? adaptToPlaceholder(config, cluster, release) : []),
    ...((alerts && replacements?.alerts) ?? []),
  ]
}

/**
 * Lists what the sandbox adds to the user's files so that its releases start.
 * @throws {WrongInput} if the user has asked for an upgrade that would fail without an addition
 */
function planAdditions(
  cluster: ClusterOptions,
  { product, version, upgradeTo }: Releases,
  { files = {}, overrides }: Partial<Pick<System, 'files' | 'overrides'>>,
): readonly Replacement[] {
  const list = (each: string) =>
    getTarget(cluster.target).listAdditions?.(files, { product, version: each }) ?? []
  const [needed] = upgradeTo === undefined ? [] : list(upgradeTo)
  if (needed === undefined) return list(version)
  if (overrides?.upgradeTo === undefined)
    return [{ ...needed, untested: `your values with ${upgradeTo}` }]
  throw new WrongInput(
    `${needed.file}: the official image of ${products[product].title} ${upgradeTo} does not start with this file. Add "${needed.used}" to ${needed.setting}, or upgrade to a later release`,
  )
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
