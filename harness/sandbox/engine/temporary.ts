import { randomUUID } from 'node:crypto'
import type Dockerode from 'dockerode'
import { type Container, type ContainerSpec, createContainer } from './containers.ts'
import { buildRunLabels } from './sweep.ts'

/** Creates a container that has no network and belongs to no cluster. The caller removes it. */
export function createTemporary(
  docker: Dockerode,
  purpose: string,
  spec: Omit<ContainerSpec, 'name' | 'labels' | 'network'>,
): Promise<Container> {
  const run = `${purpose}-${randomUUID()}`
  const identity = { name: `drill-${run}`, labels: buildRunLabels(run) }
  return createContainer(docker, { ...spec, ...identity, network: { name: 'none' } })
}
