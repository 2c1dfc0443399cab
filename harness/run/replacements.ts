import { REGION } from '../aws/aws.ts'
import { namesOf } from '../cluster/cluster.ts'
import { needsKmsPlugin } from '../images/programs.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { LOOPBACK } from '../project/listeners.ts'
import type { ClusterOptions, Product, Replacement, UserConfig } from '../record/plan.ts'
import { podSandboxOf } from '../targets/index.ts'
import { adaptConfig, type Sandbox } from '../vault/adapt-config.ts'
import { auditFilesOf, sandboxOf } from '../vault/config.ts'
import { autoUnsealOf, listenersOf, settingsAt, storageOf, valueAt } from '../vault/user-config.ts'
import type { UserInputs } from './user-inputs.ts'

type Release = { readonly product: Product; readonly version: string }

/**
 * All differences between the user's files and what a cluster with these options runs.
 * @throws {WrongInput} with file and line, for a mistake that a replacement would hide
 */
export function replacementsOf(
  cluster: ClusterOptions,
  release: Release,
  { replacements }: UserInputs,
): readonly Replacement[] {
  const { config, kubernetes, alerts } = cluster
  if (config !== undefined) checkConfig(config, kubernetes !== undefined)
  return [
    ...(replacements?.values ?? []),
    ...(config ? adaptConfig(config, anyNodeOf(cluster, release)).replacements : []),
    ...((alerts && replacements?.alerts) ?? []),
  ]
}

/** The sandbox before it exists. What differs from node to node has a placeholder. */
function anyNodeOf(cluster: ClusterOptions, release: Release): Sandbox {
  const names = namesOf(cluster)
  const plugin = needsKmsPlugin(release.product, release.version) ? '' : undefined
  const sandbox = cluster.kubernetes
    ? podSandboxOf(release, cluster, plugin)
    : sandboxOf({
        ...release,
        clusterName: '',
        network: names,
        paths: names.paths,
        peers: names.hosts,
        node: '<host>',
        ip: '<ip>',
        seal: cluster.seal === 'shamir' ? undefined : { keyId: names.kmsAlias, region: REGION },
        plugin,
        audit: auditFilesOf(names.paths, cluster),
        options: cluster,
      })
  return { ...sandbox, plugin: sandbox.plugin && { ...sandbox.plugin, sha256: '<checksum>' } }
}

/** Refuses a configuration with which no cluster of several nodes can form. */
function checkConfig(config: UserConfig, isKubernetes: boolean): void {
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
  // The chart's environment overrides it.
  if (!isKubernetes && LOOPBACK.test(valueAt(config, 'cluster_addr') ?? '')) {
    refuse(
      settingsAt(config, 'cluster_addr')[0]?.line,
      'cluster_addr is on loopback, so no other node reaches this one; write the address of its host',
    )
  }
  if (isKubernetes && autoUnsealOf(config) === undefined) {
    refuse(
      storageOf(config)?.line,
      'this configuration has no auto-unseal, so its servers need key shares. In Kubernetes, the drill supports only auto-unseal; test key shares in Docker, with server.config',
    )
  }
}
