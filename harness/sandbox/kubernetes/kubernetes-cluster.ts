import { Cluster, type SandboxData, type Server } from '../../cluster/cluster.ts'
import { listTransitSecrets } from '../../cluster/transit.ts'
import type { Endpoint } from '../../lib/http.ts'
import type { Secret } from '../../lib/secret.ts'
import { minutes, seconds } from '../../lib/time.ts'
import { getErrorMessage, NotYet, until } from '../../lib/until.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import type { KubernetesApi } from './api.ts'
import { explainOutage } from './explain-outage.ts'
import { listPodNames } from './nodes.ts'
import { findExternalPodChanges, type Pod, type PodEvent } from './others.ts'
import { KUBERNETES } from './target.ts'

export type KubernetesClusterData = SandboxData & {
  readonly namespace: string
  /** The endpoint of each node, and of the clients' Service as `balancer`. */
  readonly endpoints: Readonly<Record<string, Endpoint>>
}

/**
 * Vault in a namespace of any Kubernetes, seen through the API server. A node is a pod of the
 * StatefulSet, and clients use the Service `vault-active`. Pods and namespace may be missing at any
 * time. Operations that need access to the worker hosts are in `local/`.
 */
export abstract class KubernetesCluster extends Cluster {
  readonly target = KUBERNETES
  abstract override readonly data: KubernetesClusterData
  abstract readonly kubernetes: KubernetesApi
  readonly nodes: readonly string[]
  readonly namespace: string
  readonly secrets: Secret[]
  override readonly restartsServers = true
  /** The pods at the start of the run. */
  #podsBefore: readonly (Pod | undefined)[] = []

  constructor(data: KubernetesClusterData) {
    super()
    this.nodes = listPodNames(data.product, data.options)
    this.namespace = data.namespace
    const { rootToken, clientsToken, keys, transit } = data
    this.secrets = [rootToken, clientsToken, ...keys, ...listTransitSecrets(transit)]
  }

  /** Sends a signal to a node's server. The API server cannot do that. */
  protected abstract signal(node: string, name: string): Promise<void>

  /** Returns the API path of objects in Vault's namespace, such as `pods/vault-0`. */
  getApiPath = (path: string): string => `/api/v1/namespaces/${this.namespace}/${path}`

  /** Gets an object in Vault's namespace, such as `pods/vault-0`, if it exists. */
  get<T>(path: string): Promise<T | undefined> {
    return this.kubernetes.get<T>(this.getApiPath(path))
  }

  /** Deletes an object in Vault's namespace, without a grace period or waiting for finalizers. */
  async forceDelete(path: string): Promise<void> {
    await this.kubernetes.call('DELETE', this.getApiPath(`${path}?gracePeriodSeconds=0`))
  }

  endpoint(name: string): Endpoint {
    const endpoint = this.data.endpoints[name]
    if (endpoint === undefined) throw new RangeError(`there is no "${name}" in this Kubernetes`)
    return endpoint
  }

  /** Gets a node's pod. The pod's status is stale while its host is off. */
  pod(node: string): Promise<Pod | undefined> {
    return this.get(`pods/${node}`)
  }

  #pods = () => Promise.all(this.nodes.map((node) => this.pod(node)))

  /** Returns the worker host of a node's pod. @throws if the pod is not scheduled */
  async findWorker(node: string): Promise<string> {
    const worker = (await this.pod(node))?.spec.nodeName
    if (worker === undefined) throw new Error(`${node} is not scheduled on a host`)
    return worker
  }

  /** Returns a handle for a node's server. The kubelet restarts an exited server within seconds. */
  server = (node: string): Server => ({
    state: () => this.#readState(node),
    kill: async (signal) => {
      this.touched.add(node)
      await this.signal(node, signal)
    },
    // The kubelet starts the server, but CrashLoopBackOff can last minutes. A new pod resets it.
    start: async () => {
      const [status] = (await this.pod(node))?.status.containerStatuses ?? []
      if (status?.state.waiting?.reason === 'CrashLoopBackOff') await this.#deletePod(node)
    },
    restart: () => this.#deletePod(node),
    logs: async (tail) => {
      const log = await this.#readLog(node, tail === undefined ? '' : `tailLines=${tail}`)
      return log || this.#findLastWarning(node)
    },
  })

  async #readState(node: string): ReturnType<Server['state']> {
    const pod = await this.pod(node)
    const machine = pod?.spec.nodeName
    if (machine === undefined) return undefined
    const { state, lastState } = pod?.status.containerStatuses?.[0] ?? {}
    const isOff = (await this.can.power?.isOn(machine)) === false
    const isRunning = state?.running !== undefined && !isOff
    // A server that has exited restarts within seconds, unless it is in a crash loop.
    const isLost = isOff || state?.waiting?.reason === 'CrashLoopBackOff'
    if (!isRunning && !isLost) return undefined
    const startedAt = state?.running?.startedAt ?? ''
    const exitCode = isOff ? KILLED : (lastState?.terminated?.exitCode ?? 0)
    return { running: isRunning, exitCode, startedAt }
  }

  /** Deletes a pod and waits until it is gone. The StatefulSet then creates a new one. */
  async #deletePod(node: string): Promise<void> {
    this.touched.add(node)
    const old = await this.kubernetes.call<Pod>('DELETE', this.getApiPath(`pods/${node}`))
    if (old === undefined) return
    const isGone = async () => {
      const now = await this.pod(node)
      if (now?.metadata.uid === old.metadata.uid) throw new NotYet('it is terminating')
    }
    await until(`the pod ${node} is deleted`, isGone, { withinMs: 60_000, everyMs: 100 })
  }

  /** Reads a pod's log. Returns '' if the pod or container is missing, or its host is off. */
  async #readLog(node: string, query: string): Promise<string> {
    const log = this.kubernetes.text(this.getApiPath(`pods/${node}/log?${query}`))
    return (await log.catch(() => undefined)) ?? ''
  }

  /** Returns a pod's last warning event, which explains why a pod without a log does not start. */
  async #findLastWarning(node: string): Promise<string> {
    const events = await this.#events(`fieldSelector=type=Warning,involvedObject.name=${node}`)
    // "Error: ErrImagePull" says less than the warning before it.
    return events.findLast(({ message }) => !/^Error: \w+$/.test(message))?.message ?? ''
  }

  #events = (query = '') => this.kubernetes.list<Event>(this.getApiPath(`events?${query}`))

  override async diagnoseOutage(): Promise<string | undefined> {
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
    type Service = { readonly spec: { readonly publishNotReadyAddresses?: boolean } }
    const service = `${this.product}-active`
    const selector = `labelSelector=kubernetes.io/service-name=${service}`
    const [healths, pods, settings, slices] = await Promise.all([
      this.healths(),
      this.#pods(),
      this.get<Service>(`services/${service}`),
      this.kubernetes.get<Slices>(
        `/apis/discovery.k8s.io/v1/namespaces/${this.namespace}/endpointslices?${selector}`,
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
      publishesNotReady: settings?.spec.publishNotReadyAddresses === true,
      hasHttpProbe: pods.some((pod) => pod?.spec.containers?.[0]?.readinessProbe?.httpGet),
    })
  }

  async logs(): Promise<Readonly<Record<string, string>>> {
    const orWhy = (log: Promise<string>) =>
      log.catch((error) => `no log: ${getErrorMessage(error)}\n`)
    const all = this.nodes.map(async (node) => {
      const logs = [this.#readLog(node, 'previous=true'), orWhy(this.server(node).logs())]
      return [node, (await Promise.all(logs)).join('')] as const
    })
    const kubernetes = orWhy(
      this.#events().then((events) => events.map(formatPodEvent).sort().join('')),
    )
    return { ...Object.fromEntries(await Promise.all(all)), kubernetes: await kubernetes }
  }

  /** Also waits for the first readiness probes. With some probes, a standby never becomes ready. */
  override async settled(signal?: AbortSignal): Promise<void> {
    await super.settled(signal)
    const areProbed = async () => {
      for (const pod of await this.#pods()) {
        const [status] = pod?.status.containerStatuses ?? []
        const probe = pod?.spec.containers?.[0]?.readinessProbe
        const dueMs = seconds((probe?.initialDelaySeconds ?? 0) + 2 * (probe?.periodSeconds ?? 0))
        const ageMs = this.now() - Date.parse(status?.state.running?.startedAt ?? '')
        if (!status?.ready && ageMs < dueMs) throw new NotYet(`${pod?.metadata.name} is not ready`)
      }
    }
    await until('all pods were probed', areProbed, { withinMs: minutes(5), everyMs: 250, signal })
  }

  override close(): void {
    super.close()
    this.kubernetes.disconnect()
  }

  /** Changes to pods are detected at the end, by {@link findLeftovers}. */
  async watch(_onAct: (text: string) => void): Promise<() => void> {
    this.#podsBefore = await this.#pods()
    return () => {}
  }

  /** Also records a doubt for each server that was evicted, OOM-killed or killed externally. */
  override async findLeftovers(): Promise<readonly EventBody[]> {
    const [pods, items] = await Promise.all([this.#pods(), this.#events()])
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
      ...findExternalPodChanges(seen).map((act) => `another process ${act}`),
    ].map((text) => ({ type: 'doubt', kind: 'interference', text }) as const)
    return [...doubts, ...(await super.findLeftovers())]
  }
}

/** The exit status after SIGKILL. */
const KILLED = 137

type Event = PodEvent & {
  readonly metadata: { readonly creationTimestamp: string }
  readonly message: string
}

const formatPodEvent = ({ metadata, involvedObject, message }: Event): string =>
  `${metadata.creationTimestamp} ${involvedObject.name} ${message}\n`
