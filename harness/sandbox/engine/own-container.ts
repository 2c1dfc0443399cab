import { readFileSync } from 'node:fs'
import type Dockerode from 'dockerode'
import { ignore } from './containers.ts'

/** vault-drill may run in a container. To reach other containers, it joins their network. */

/** Returns the ID of this process's container, from the source path of the `/etc/hostname` mount. */
function readOwnContainerId(): string | undefined {
  try {
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    return /\/([0-9a-f]{64})\/\S*hostname \/etc\/hostname /.exec(mounts)?.[1]
  } catch {
    return undefined // not Linux
  }
}

/** Inspects this process's container. Returns `undefined` if the process uses the host network. */
export async function inspectOwnContainer(
  docker: Dockerode,
): Promise<Dockerode.ContainerInspectInfo | undefined> {
  const id = readOwnContainerId()
  // A 404 means that the container belongs to another engine.
  const own = id && (await docker.getContainer(id).inspect().catch(ignore(404)))
  return own && own.HostConfig.NetworkMode !== 'host' ? own : undefined
}

/** Connects this process's container, if there is one, to a network. Returns its address there. */
export async function joinNetwork(docker: Dockerode, name: string): Promise<string | undefined> {
  const own = await inspectOwnContainer(docker)
  if (own === undefined) return undefined
  const getAddress = ({ NetworkSettings }: Dockerode.ContainerInspectInfo) =>
    NetworkSettings.Networks[name]?.IPAddress
  if (getAddress(own)) return getAddress(own)
  await docker.getNetwork(name).connect({ Container: own.Id })
  return getAddress(await docker.getContainer(own.Id).inspect())
}
