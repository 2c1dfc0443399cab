import { join } from 'node:path'
import type Dockerode from 'dockerode'
import type { Capabilities } from '../../cluster/cluster.ts'
import { Cluster, type ClusterData, environmentOf, type Server } from '../../cluster/cluster.ts'
import { PROGRAMS, provideProgram, REAL_PROGRAMS } from '../../cluster/programs.ts'
import type { Shell } from '../../cluster/shell.ts'
import { Container, createContainer, HOME, ignore, NO_DNS } from '../../docker/containers.ts'
import { watchExternalChanges } from '../../docker/external-changes.ts'
import { labelsOf } from '../../docker/sweep.ts'
import type { Image, ImageRef } from '../../images/images.ts'
import type { Endpoint } from '../../lib/http.ts'
import { Secret } from '../../lib/secret.ts'
import { messageOf } from '../../lib/until.ts'
import type { EventBody } from '../../record/record.ts'
import { capabilitiesOf } from './capabilities.ts'
import { explainOutage } from './explain-outage.ts'
import { CHART, filesOf } from './install-vault.ts'
import { Kubernetes, nodesOf } from './kubernetes.ts'
import { actsOfOthers, type Pod, type PodEvent } from './others.ts'

type KubernetesClusterData = ClusterData & {
  readonly images: Readonly<Record<'server', Image>> &
    Readonly<Record<'toolbox' | 'operator', ImageRef>>
  readonly network: string
  /** Where this host reaches each node, and the Service of the clients as `balancer`. */
  readonly endpoints: Readonly<Record<string, Endpoint>>
  /** The same Service for containers. */
  readonly address: string
}

const NAMESPACE = '/api/v1/namespaces/vault'

/** Wrappers of `kubectl` and `helm` for the operator's host. */
const WRAPPERS = join(import.meta.dirname, 'operator')

/**
 * Vault in Kubernetes. A node is a pod of the StatefulSet, and clients use the Service
 * `vault-active`. It is never used for a second scenario: a pod that has crashed several times
 * restarts with a growing back-off.
 */
export class KubernetesCluster extends Cluster {
  readonly data: KubernetesClusterData
  readonly kubernetes: Kubernetes
  readonly nodes: readonly string[]
  readonly secrets: Secret[]
  readonly #docker: Dockerode
  /** As they were when the run began. */
  #podsBefore: readonly (Pod | undefined)[] = []

  constructor(docker: Dockerode, data: KubernetesClusterData) {
    super()
    this.#docker = docker
    this.data = data
    this.kubernetes = new Kubernetes(docker, data.run)
    this.nodes = nodesOf(data.product)
    this.secrets = [data.rootToken, data.clientsToken, ...data.keys]
  }

  get can(): Partial<Capabilities> {
    return capabilitiesOf(this)
  }

  /** An object of Vault's namespace, such as `pods/vault-0`; `undefined` while there is none. */
  get<T>(path: string): Promise<T | undefined> {
    return this.kubernetes.get<T>(`${NAMESPACE}/${path}`)
  }

  endpoint(name: string): Endpoint {
    const endpoint = this.data.endpoints[name]
    if (endpoint === undefined) throw new RangeError(`there is no "${name}" in this Kubernetes`)
    return endpoint
  }

  /** A node's pod. While its host is off, the status is stale. */
  pod(node: string): Promise<Pod | undefined> {
    return this.get(`pods/${node}`)
  }

  #pods = () => Promise.all(this.nodes.map((node) => this.pod(node)))

  /** The host on which a node was last scheduled. */
  async workerOf(node: string): Promise<string> {
    const worker = (await this.pod(node))?.spec.nodeName
    if (worker === undefined) throw new Error(`${node} is not scheduled on a host`)
    return worker
  }

  /** Id of the container of a node's server; empty while there is none. */
  async containerOf(node: string): Promise<string> {
    const [status] = (await this.pod(node))?.status.containerStatuses ?? []
    return status?.containerID?.replace('containerd://', '') ?? ''
  }

  /** The kubelet restarts a server that has exited, on the same host and within seconds. */
  server = (node: string): Server => {
    return {
      state: async () => {
        const pod = await this.pod(node)
        const { state, lastState } = pod?.status.containerStatuses?.[0] ?? {}
        const worker = await this.kubernetes.host(pod?.spec.nodeName ?? '').state()
        const isRunning = state?.running !== undefined && worker?.running === true
        // A server that has exited restarts within seconds, unless it is in a crash loop.
        const isLost = worker?.running === false || state?.waiting?.reason === 'CrashLoopBackOff'
        if (!isRunning && !isLost) return undefined
        const startedAt = state?.running?.startedAt ?? ''
        const ended = worker?.running === false ? worker : lastState?.terminated
        return { running: isRunning, paused: false, exitCode: ended?.exitCode ?? 0, startedAt }
      },
      kill: async (signal) => {
        this.touched.add(node)
        const id = await this.containerOf(node)
        const worker = this.kubernetes.host(await this.workerOf(node))
        await worker.script(`ctr -n k8s.io task kill --signal ${signal} ${id}`)
      },
      start: async () => {}, // Kubernetes does it
      restart: async () => {
        this.touched.add(node)
        await this.kubernetes.kubectl(['delete', 'pod', node, '--namespace=vault'], '', 60_000)
      },
      logs: async (tail = -1) => {
        const log = this.kubernetes.kubectl(['logs', node, '--namespace=vault', `--tail=${tail}`])
        return (await log.catch(() => '')) || this.#lastWarningOf(node)
      },
    }
  }

  /** Why a pod does not start. It has no log then. */
  async #lastWarningOf(node: string): Promise<string> {
    type Events = { readonly items: readonly { readonly message: string }[] }
    const selector = `fieldSelector=type=Warning,involvedObject.name=${node}`
    const events = await this.kubernetes.get<Events>(`${NAMESPACE}/events?${selector}`)
    // "Error: ErrImagePull" says less than the warning before it.
    return events?.items.findLast(({ message }) => !/^Error: \w+$/.test(message))?.message ?? ''
  }

  async tools(node: string): Promise<Shell> {
    const { run, images } = this.data
    const container = new Container(this.#docker, `drill-${run}-${node}-tools`)
    if (!(await container.state())?.running) {
      await createContainer(this.#docker, {
        name: container.name,
        image: images.toolbox,
        labels: labelsOf(run),
        network: { name: this.data.network },
        volumes: { [`drill-${run}-shared`]: '/shared' },
      }).catch(ignore(409)) // created concurrently
      await container.start()
    }
    // The volume may have been replaced since the last call.
    type Claim = { readonly spec: { readonly volumeName: string } }
    type Volume = { readonly spec: { readonly hostPath: { readonly path: string } } }
    const claim = await this.kubernetes.get<Claim>(
      `${NAMESPACE}/persistentvolumeclaims/data-${node}`,
    )
    const volume = await this.kubernetes.get<Volume>(
      `/api/v1/persistentvolumes/${claim?.spec.volumeName}`,
    )
    const path = volume?.spec.hostPath.path ?? ''
    const disk = path.replace('/tmp/hostpath_pv', '/shared/disks')
    await container.script(
      `mkdir -p $(dirname ${this.paths.data}) && ln -sfn ${disk} ${this.paths.data}`,
    )
    return container
  }

  async operator(): Promise<Container> {
    const { run, images, network, address } = this.data
    const { ca } = this.endpoint('balancer')
    const container = new Container(this.#docker, `drill-${run}-operator`)
    if ((await container.state())?.running) return container
    await container.remove()
    const { control } = this.kubernetes
    const config = await control.read('/shared/super-admin.conf')
    // A procedure can print it.
    const [, key] = /client-key-data: (\S+)/.exec(String(config)) ?? []
    if (key !== undefined) this.secrets.push(new Secret(key))
    await createContainer(this.#docker, {
      name: container.name,
      image: images.operator,
      labels: labelsOf(run),
      network: { name: network },
      dns: NO_DNS,
      env: {
        ...environmentOf(this.names),
        VAULT_ADDR: address,
        ...(ca && { VAULT_CACERT: this.paths.ca, CURL_CA_BUNDLE: this.paths.ca }),
      },
      volumes: PROGRAMS,
      capabilities: ['NET_ADMIN'],
      files: [
        { path: `${HOME}/.kube/config`, content: config },
        ...(ca === undefined ? [] : [{ path: this.paths.ca, content: ca }]),
        ...filesOf(WRAPPERS, '/usr/bin').map((file) => ({ ...file, mode: 0o755 })),
        ...(await Promise.all(
          [CHART, '/opt/kubernetes/kubectl', '/opt/kubernetes/helm'].map(async (path) => {
            return { path, content: await control.read(path), mode: 0o755 }
          }),
        )),
      ],
    })
    const { path } = await provideProgram(this.#docker, run, images, container)
    for (const name of ['vault', 'bao']) await container.link(`${REAL_PROGRAMS}/${name}`, path)
    await container.start()
    // A procedure must never reach anything outside the stack.
    await container.script('ip route del default')
    return container
  }

  override async reasonOfOutage(): Promise<string | undefined> {
    type Slices = {
      readonly items: readonly {
        readonly endpoints:
          | readonly {
              readonly conditions: { readonly ready: boolean }
              readonly targetRef: { readonly name: string }
            }[]
          | null
      }[]
    }
    const service = `${this.product}-active`
    const selector = `labelSelector=kubernetes.io/service-name=${service}`
    const [healths, pods, slices] = await Promise.all([
      this.healths(),
      this.#pods(),
      this.kubernetes.get<Slices>(
        `/apis/discovery.k8s.io/v1/namespaces/vault/endpointslices?${selector}`,
      ),
    ])
    return explainOutage({
      healths,
      waiting: this.nodes.filter((_, i) => pods[i]?.spec.nodeName === undefined),
      service,
      leadsTo: (slices?.items ?? [])
        .flatMap(({ endpoints }) => endpoints ?? [])
        .filter(({ conditions }) => conditions.ready)
        .map(({ targetRef }) => targetRef.name),
      values: this.data.options.kubernetes?.values ?? '',
    })
  }

  async runningOn(node: string): Promise<{ readonly version: string; readonly image: string }> {
    const { version } = await this.vault(node).call<{ version: string }>('GET', 'sys/seal-status')
    return { version, image: this.data.images.server.id }
  }

  isUp = async (): Promise<boolean> => (await this.kubernetes.control.state())?.running === true

  async logs(): Promise<Readonly<Record<string, string>>> {
    const all = this.nodes.map(async (node) => {
      const previous = ['logs', node, '--namespace=vault', '--previous']
      const logs = await Promise.all([
        this.kubernetes.kubectl(previous).catch(() => ''), // it has never restarted
        this.server(node)
          .logs()
          .catch((error) => `no log: ${messageOf(error)}\n`),
      ])
      return [node, logs.join('')] as const
    })
    const columns = 'T:.metadata.creationTimestamp,N:.involvedObject.name,M:.message'
    const kubernetes = this.kubernetes.kubectl([
      ...['get', 'events', '--namespace=vault', '--no-headers'],
      ...['--sort-by=.metadata.creationTimestamp', `--output=custom-columns=${columns}`],
    ])
    const service = String(await this.kubernetes.control.read('/run/log/service.log'))
    return { ...Object.fromEntries(await Promise.all(all)), kubernetes: await kubernetes, service }
  }

  /** Docker reports changes to the hosts. Changes to pods are detected at the end. */
  async watch(onAct: (text: string) => void): Promise<() => void> {
    this.#podsBefore = await this.#pods()
    return watchExternalChanges(this.#docker, this.data.run, onAct)
  }

  /** A server killed externally, or for lack of memory, says nothing about Vault. */
  override async findLeftovers(): Promise<readonly EventBody[]> {
    const [pods, { items = [] } = {}] = await Promise.all([
      this.#pods(),
      this.kubernetes.get<{ readonly items: readonly PodEvent[] }>(`${NAMESPACE}/events`),
    ])
    const killed = this.nodes.filter((_, i) =>
      pods[i]?.status.containerStatuses?.some(
        ({ lastState }) => lastState?.terminated?.reason === 'OOMKilled',
      ),
    )
    const evicted = items
      .filter(({ reason }) => reason === 'Evicted')
      .map(({ involvedObject }) => involvedObject.name)
    const ended = [...new Set([...killed, ...evicted])]
    const seen = { before: this.#podsBefore, after: pods, events: items, touched: this.touched }
    const why = 'memory or disk ran out: use --parallel 1, or a larger host'
    const doubts = [
      ...ended.map((node) => `${node} was killed because ${why}`),
      ...actsOfOthers(seen).map((act) => `another process ${act}`),
    ].map((text) => ({ type: 'doubt', kind: 'interference', text }) as const)
    return [...doubts, ...(await super.findLeftovers())]
  }
}
