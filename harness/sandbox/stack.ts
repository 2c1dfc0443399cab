import type Dockerode from 'dockerode'
import { buildSiteEnvironment, Cluster, type ClusterData } from '../cluster/cluster.ts'
import type { Release } from '../cluster/vault/products.ts'
import { Secret } from '../lib/secret.ts'
import type { ClusterOptions } from '../spec/cluster-options.ts'
import {
  Container,
  type ContainerSpec,
  createContainer,
  isDockerError,
} from './engine/containers.ts'
import { timeInContainers } from './engine/engine.ts'
import { watchExternalChanges } from './engine/external-changes.ts'
import { buildRunLabels } from './engine/sweep.ts'
import type { Image, ImageRef } from './images/images.ts'

type OptionalImage = 'monitoring' | 'dns' | 'database' | 'kubernetes'
type Images = Record<'toxiproxy' | 'base' | 'operator' | 'localstack', ImageRef> &
  Partial<Record<OptionalImage, Image | undefined>> & {
    server: Image
    /** The images of all server releases that the run uses. */
    servers?: readonly Image[] | undefined
  }

export type SandboxOptions = Release & {
  /** A unique ID for the names and labels of this stack's resources. */
  readonly run: string
  readonly cluster: ClusterOptions
  readonly images: Readonly<Images>
  /** The release to which a procedure will upgrade. */
  readonly upgradeTo?: string | undefined
  readonly signal?: AbortSignal | undefined
}

/** Everything needed to use a stack, also from another process. */
export type StackData = ClusterData & Pick<SandboxOptions, 'images'> & { readonly network: string }

/** A container of a stack. By default, it joins the stack's network. */
export type StackSpec = Pick<ContainerSpec, 'image'> & Partial<ContainerSpec>

/** The containers of a sandbox, on any target. */
export abstract class SandboxStack<Data extends StackData = StackData> extends Cluster {
  readonly docker: Dockerode
  readonly data: Data
  readonly secrets: Secret[]
  readonly now = timeInContainers
  readonly isPlatformError = isDockerError

  constructor(docker: Dockerode, data: Data) {
    super()
    this.docker = docker
    this.data = data
    const { rootToken, harnessToken, clientsToken, keys, transit } = data
    this.secrets = [rootToken, harnessToken, clientsToken, ...keys]
    if (transit) {
      this.secrets.push(transit.rootToken, transit.token, transit.issuerToken, ...transit.keys)
    }
  }

  /** Returns a handle for a container such as `operator` or `dns`, which need not exist. */
  container = (name: string) => new Container(this.docker, `drill-${this.data.run}-${name}`)

  /** Creates a container with this run's prefix and labels, without starting it. */
  create(name: string, spec: StackSpec): Promise<Container> {
    const labels = { ...spec.labels, ...buildRunLabels(this.data.run) }
    const identity = { name: this.container(name).name, labels }
    const network = { name: this.data.network }
    return createContainer(this.docker, { network, ...spec, ...identity })
  }

  /** Creates a container, and starts it. */
  async launch(name: string, spec: StackSpec): Promise<Container> {
    const container = await this.create(name, spec)
    await container.start()
    return container
  }

  /** The site settings that runbook/settings.sh reads on every target. */
  get siteEnvironment(): Readonly<Record<string, string>> {
    const { transit } = this.data
    return {
      ...buildSiteEnvironment(this.names),
      BUCKET: this.names.bucket,
      ...(transit && { VAULT_TRANSIT_ADDR: transit.address }),
    }
  }

  watch(onAct: (text: string) => void): Promise<() => void> {
    return watchExternalChanges(this.docker, this.data.run, onAct)
  }
}

/** Builds a stack's data before anything starts. Addresses, tokens and keys are still empty. */
export function buildStackData(options: SandboxOptions): StackData {
  const { run, product, version, cluster, images } = options
  const none = new Secret('')
  const unknown = { awsUrl: '', rootToken: none, harnessToken: none, clientsToken: none, keys: [] }
  return { run, product, version, options: cluster, images, network: `drill-${run}`, ...unknown }
}

/** Returns the image of an optional component. @throws if the run lacks it */
export function requireImage({ images }: Pick<StackData, 'images'>, name: OptionalImage): Image {
  const image = images[name]
  if (image === undefined) throw new Error(`this cluster was started without a ${name} image`)
  return image
}

/** Builds the event that casts doubt on a run because something else changed the cluster. */
export const toInterference = (text: string) =>
  ({ type: 'doubt', kind: 'interference', text }) as const
