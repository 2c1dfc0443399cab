import { randomInt } from 'node:crypto'
import type Dockerode from 'dockerode'
import { joinNetwork } from './own-container.ts'
import { buildRunLabels } from './sweep.ts'

type Network = {
  readonly name: string
  readonly address: (n: number) => string
  /** The address of this process, when vault-drill runs in a container. */
  readonly own?: string | undefined
}

/** Creates the network for all containers of a run. */
export async function createNetwork(docker: Dockerode, run: string): Promise<Network> {
  const name = `drill-${run}`
  for (let attempt = 1; ; attempt++) {
    const address = pickRandomSubnet()
    const IPAM = {
      Driver: 'default',
      Config: [{ Subnet: `${address(0)}/20`, Gateway: address(1) }],
    }
    try {
      await docker.createNetwork({ Name: name, Labels: buildRunLabels(run), IPAM })
      return { name, address, own: await joinNetwork(docker, name) }
    } catch (error) {
      // Docker and Podman reject overlapping subnets.
      if (attempt === 12 || !/overlap|already used/i.test(String(error))) throw error
    }
  }
}

/**
 * Picks a random /20 subnet, and returns a function for its n-th address. Avoids ranges that must
 * stay reachable: Google Cloud instances are below 10.228, and most Kubernetes pods in 10.244.
 */
function pickRandomSubnet(): (n: number) => string {
  const [second, third] = [randomInt(228, 244), randomInt(0, 16) * 16]
  return (n) => `10.${second}.${third + (n >> 8)}.${n & 255}`
}
