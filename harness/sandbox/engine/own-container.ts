import { readFileSync } from 'node:fs'
import type Dockerode from 'dockerode'
import { ignore } from './containers.ts'

/** vault-drill may run in a container. To reach other containers, it joins their network. */

/** The id of that container: Docker and Podman mount `/etc/hostname` from its folder. */
function ownId(): string | undefined {
  try {
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    return /\/([0-9a-f]{64})\/\S*hostname \/etc\/hostname /.exec(mounts)?.[1]
  } catch {
    return undefined // not Linux
  }
}

/** `undefined`: this process uses the host network. */
export async function ownContainer(
  docker: Dockerode,
): Promise<Dockerode.ContainerInspectInfo | undefined> {
  const id = ownId()
  // 404: it belongs to another engine.
  const own = id && (await docker.getContainer(id).inspect().catch(ignore(404)))
  return own && own.HostConfig.NetworkMode !== 'host' ? own : undefined
}

/** Returns our address in a network. `undefined`: this process uses the host network. */
export async function joinNetwork(docker: Dockerode, name: string): Promise<string | undefined> {
  const own = await ownContainer(docker)
  if (own === undefined) return undefined
  const addressIn = ({ NetworkSettings }: Dockerode.ContainerInspectInfo) =>
    NetworkSettings.Networks[name]?.IPAddress
  if (addressIn(own)) return addressIn(own)
  await docker.getNetwork(name).connect({ Container: own.Id })
  return addressIn(await docker.getContainer(own.Id).inspect())
}
