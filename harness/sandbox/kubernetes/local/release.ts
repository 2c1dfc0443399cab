import { parse } from 'yaml'
import type { Capabilities } from '../../../cluster/cluster.ts'
import type { Image } from '../../images/images.ts'
import { CHART } from './install-vault.ts'
import type { Installation } from './installation.ts'

/** Builds the `release` capability. It sets the StatefulSet's tag, which each new pod then uses. */
export const buildReleaseCapability = (cluster: Installation): Capabilities['release'] => ({
  get sideEffect() {
    return describeStrategyChange(cluster.data.options.kubernetes?.values ?? '')
  },
  async install(_, version) {
    const { version: tag } = requireServerImage(cluster, version)
    // Under RollingUpdate, Kubernetes would restart all pods now.
    await cluster.kubernetes.control.script(
      `helm upgrade ${cluster.product} ${CHART} --namespace=${cluster.namespace} --reuse-values \\
         --set server.image.tag=${tag},server.updateStrategyType=OnDelete`,
      60_000,
    )
  },
})

/** Describes the switch to OnDelete. It is not undone, as RollingUpdate would restart the pods. */
function describeStrategyChange(values: string): string | undefined {
  const strategy = parse(values)?.server?.updateStrategyType ?? 'OnDelete'
  if (strategy === 'OnDelete') return undefined
  return `vault-drill changed server.updateStrategyType from ${strategy} to OnDelete, until a procedure applies your values again`
}

/** Returns the ID of the Docker image that supplied a node's binary. @throws {Error} without a pod */
export async function findPodImageId(cluster: Installation, node: string): Promise<string> {
  type Pod = { readonly spec: { readonly containers: readonly { readonly image: string }[] } }
  const [server] = (await cluster.get<Pod>(`pods/${node}`))?.spec.containers ?? []
  if (server === undefined) throw new Error(`there is no pod ${node}`)
  return requireServerImage(cluster, server.image.replace(/.*:/, '')).id
}

function requireServerImage({ product, data: { images } }: Installation, version: string): Image {
  const all = (images.servers ?? [images.server]).filter(({ name }) => name === product)
  const image = all.find((each) => each.version === version)
  if (image !== undefined) return image
  const known = all.map((each) => each.version).join(', ')
  throw new Error(`this run has no image of ${product} ${version}, only ${known}`)
}
