import type Dockerode from 'dockerode'
import type { Capabilities } from '../../../cluster/cluster.ts'
import type { Shell } from '../../../cluster/shell.ts'
import type { EventBody } from '../../../verdict/record/record.ts'
import { Container, createContainer, ignore, isDockerError } from '../../engine/containers.ts'
import { timeInContainers } from '../../engine/engine.ts'
import { watchExternalChanges } from '../../engine/external-changes.ts'
import { buildRunLabels } from '../../engine/sweep.ts'
import { KubernetesCluster } from '../kubernetes-cluster.ts'
import { buildKubernetesCapabilities } from './capabilities.ts'
import { readDeletedPodLogs } from './deleted-pods.ts'
import type { LocalClusterData } from './installation.ts'
import type { Inventory } from './inventory.ts'
import { Kubernetes } from './kubernetes.ts'
import { createOperatorHost } from './operator-host.ts'
import { findMissingImages } from './pod-images.ts'
import { signalServer } from './processes.ts'
import { findPodImageId } from './release.ts'
import { resetVault } from './reset.ts'

/** The state that is needed to reuse a Kubernetes cluster for another scenario. */
export type Origin = {
  /** The address of this process in the network, if vault-drill runs in a container. */
  readonly own: string | undefined
  /** The objects before the installation of Vault, and after it. */
  readonly empty: Inventory
  readonly installed: Inventory
}

/** Vault in the disposable Kubernetes. Adds the operations that need access to the worker hosts. */
export class LocalCluster extends KubernetesCluster {
  readonly now = timeInContainers
  readonly isPlatformError = isDockerError
  readonly data: LocalClusterData
  readonly kubernetes: Kubernetes
  readonly docker: Dockerode
  /** Set only in the process that started the cluster. No other process can reuse the cluster. */
  readonly origin: Origin | undefined

  constructor(docker: Dockerode, data: LocalClusterData, origin?: Origin) {
    super(data)
    this.origin = origin
    this.docker = docker
    this.data = data
    this.kubernetes = new Kubernetes(docker, data.run)
  }

  get can(): Partial<Capabilities> {
    const rootShell = { open: (node: string) => this.tools(node) }
    return { ...buildKubernetesCapabilities(this), admin: this.data, rootShell }
  }

  protected signal(node: string, name: string): Promise<void> {
    return signalServer(this, node, name)
  }

  override async reset({ restart }: { readonly restart: boolean }): Promise<boolean> {
    if (this.origin === undefined || this.wasChanged) return false
    return resetVault(this, this.origin.installed, restart).catch(() => false)
  }

  async tools(node: string): Promise<Shell> {
    const { run, images } = this.data
    const container = new Container(this.docker, `drill-${run}-${node}-tools`)
    if (!(await container.state())?.running) {
      await createContainer(this.docker, {
        name: container.name,
        image: images.toolbox,
        labels: buildRunLabels(run),
        network: { name: this.data.network },
        volumes: { [`drill-${run}-shared`]: '/shared' },
      }).catch(ignore(409)) // created concurrently
      await container.start()
    }
    // The volume may have been replaced since the last call.
    const { data } = this.paths
    const disk = (await this.findVolumeFolder(node)) ?? '$(mktemp -d)'
    await container.script(`mkdir -p $(dirname ${data}) && ln -sfn ${disk} ${data}`)
    return container
  }

  /** Returns the folder of a node's volume, if it has one. The path is the same on all hosts. */
  async findVolumeFolder(node: string): Promise<string | undefined> {
    type Claim = { readonly spec: { readonly volumeName?: string } }
    type Volume = { readonly spec: { readonly hostPath: { readonly path: string } } }
    const name = (await this.get<Claim>(`persistentvolumeclaims/data-${node}`))?.spec.volumeName
    if (name === undefined) return undefined
    const volume = await this.kubernetes.get<Volume>(`/api/v1/persistentvolumes/${name}`)
    return volume?.spec.hostPath.path.replace('/tmp/hostpath_pv', '/shared/disks')
  }

  async operator(): Promise<Container> {
    const container = this.kubernetes.host('operator')
    if ((await container.state())?.running) return container
    await container.remove()
    return createOperatorHost(this)
  }

  async readRelease(node: string): Promise<{ readonly version: string; readonly image: string }> {
    const { version } = await this.vault(node).call<{ version: string }>('GET', 'sys/seal-status')
    return { version, image: await findPodImageId(this, node) }
  }

  isUp = async (): Promise<boolean> => (await this.kubernetes.control.state())?.running === true

  override async logs(): Promise<Readonly<Record<string, string>>> {
    const service = this.kubernetes.control.read('/run/log/service.log').catch(() => '')
    const logs = { ...(await super.logs()) }
    for (const [node, log] of await readDeletedPodLogs(this)) logs[node] = `${log}${logs[node]}`
    return { ...logs, service: String(await service) }
  }

  override async findLeftovers(): Promise<readonly EventBody[]> {
    const entered = String(await this.kubernetes.control.read('/run/log/exec.log'))
    for (const node of this.nodes)
      if (entered.includes(`/pods/${node}/exec`)) this.touched.add(node)
    return [...(await findMissingImages(this.kubernetes.control)), ...(await super.findLeftovers())]
  }

  /** Also watches the hosts' containers for external changes. */
  override async watch(onAct: (text: string) => void): Promise<() => void> {
    await super.watch(onAct)
    return watchExternalChanges(this.docker, this.data.run, onAct)
  }
}
