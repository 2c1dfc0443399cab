import type Dockerode from 'dockerode'
import type {
  Capabilities,
  PlatformWarning,
  Server,
  SettleOptions,
  VolumeFolder,
} from '../../../cluster/cluster.ts'
import type { Controls } from '../../../cluster/controls.ts'
import { createIptablesPartitions } from '../../../cluster/iptables.ts'
import { RAFT_LINES } from '../../../cluster/raft-timing.decide.ts'
import type { Shell } from '../../../cluster/shell.ts'
import type { Authority } from '../../../lib/certificates.ts'
import { getErrorMessage } from '../../../lib/error-message.ts'
import { minutes, seconds } from '../../../lib/time.ts'
import { NotYet, until } from '../../../lib/until.ts'
import type { EventBody } from '../../../verdict/record/record.ts'
import { buildApplications } from '../../docker/pod.ts'
import { type Container, ignore } from '../../engine/containers.ts'
import { KILLED } from '../../engine/oom-kill.ts'
import { toInterference } from '../../stack.ts'
import { explainOutage } from '../explain-outage.ts'
import { findExternalPodChanges, type PodObject } from '../others.ts'
import { KUBERNETES } from '../target.ts'
import { findMemoryKill, listPodWarnings, type TimedEvent } from '../warnings.ts'
import { buildKubernetesCapabilities, buildLoad, buildRelease } from './capabilities.ts'
import { buildFirewall, buildKubernetesAwsLink } from './firewall.ts'
import type { Inventory } from './inventory.ts'
import { createOperatorHost } from './operator-host.ts'
import { findMissingImages, requireServerImage } from './pod-images.ts'
import { findVolumeFolders, readFailedJobs } from './pods.ts'
import { buildMachine, buildProcess, reloadServer, searchLog, signalServer } from './processes.ts'
import { resetVault } from './reset.ts'
import { type KubernetesClusterData, KubernetesStack } from './stack.ts'

/** The state that is needed to reuse a Kubernetes cluster for another scenario. */
export type Origin = {
  /** The address of this process in the network, if vault-drill runs in a container. */
  readonly own: string | undefined
  /** The CA of S3 stays the same, because the workers keep the images that trust it. */
  readonly issuer: Authority
  /** The Kubernetes objects before (`empty`) and after (`installed`) the installation of Vault. */
  readonly empty: Inventory
  readonly installed: Inventory
}

export class LocalCluster extends KubernetesStack {
  readonly target = KUBERNETES
  readonly process = buildProcess(this)
  readonly machine = buildMachine(this)
  readonly firewall = buildFirewall(this)
  readonly awsLink = buildKubernetesAwsLink(this)
  readonly release = buildRelease(this)
  /** Set only in the process that started the cluster. No other process can reuse the cluster. */
  readonly origin: Origin | undefined
  /** The pods at the start of the run. */
  #podsBefore: readonly (PodObject | undefined)[] = []

  constructor(docker: Dockerode, data: KubernetesClusterData, origin?: Origin) {
    super(docker, data)
    this.origin = origin
  }

  get partitions(): Controls['partitions'] {
    return createIptablesPartitions(this.firewall, this.names)
  }

  get load(): Controls['load'] {
    return buildLoad(this)
  }

  get applications(): Controls['applications'] {
    // Applications run outside of Kubernetes, so they survive its loss.
    const { address: url, addresses, authority } = this.data
    return buildApplications(this, { url, authority, balancerIps: [addresses.control] })
  }

  get can(): Partial<Capabilities> {
    return buildKubernetesCapabilities(this)
  }

  override async reset(): Promise<boolean> {
    if (this.origin === undefined || this.wasChanged) return false
    return resetVault(this, this.origin.installed).catch(() => false)
  }

  async rootShell(node: string): Promise<Shell> {
    const { run, images } = this.data
    const container = this.container(`${node}-tools`)
    if (!(await container.state())?.running) {
      await this.create(`${node}-tools`, {
        image: images.base,
        volumes: { [`drill-${run}-shared`]: '/shared' },
      }).catch(ignore(409)) // created concurrently
      await container.start()
    }
    // Link the data path on every call, because the node's volume may have been replaced.
    const { data } = this.paths
    const disk = (await this.findClaimRoot(`data-${node}`)) ?? '$(mktemp -d)'
    await container.script(`mkdir -p $(dirname ${data}) && ln -sfn ${disk} ${data}`)
    return container
  }

  override findVolumeFolders(folder: string): Promise<readonly VolumeFolder[]> {
    return findVolumeFolders(this, folder)
  }

  async operator(): Promise<Container> {
    const container = this.kubernetes.host('operator')
    if ((await container.state())?.running) return container
    await container.remove()
    return createOperatorHost(this)
  }

  async readRelease(node: string): Promise<{ readonly version: string; readonly image: string }> {
    const { version } = await this.vault(node).call<{ version: string }>('GET', 'sys/seal-status')
    const [server] = (await this.pod(node))?.spec.containers ?? []
    if (server === undefined) throw new Error(`there is no pod ${node}`)
    return { version, image: requireServerImage(this, server.image.replace(/.*:/, '')).id }
  }

  isUp = async (): Promise<boolean> => (await this.kubernetes.control.state())?.running === true

  #pods = () => Promise.all(this.nodes.map((node) => this.pod(node)))

  /** Returns a handle for a node's server. The kubelet restarts an exited server within seconds. */
  server = (node: string): Server => ({
    state: () => this.#readState(node),
    kill: async (signal) => {
      this.touched.add(node)
      await signalServer(this, node, signal)
    },
    // The kubelet starts the server, but CrashLoopBackOff can last minutes. A new pod resets it.
    start: async () => {
      const [status] = (await this.pod(node))?.status.containerStatuses ?? []
      if (status?.state.waiting?.reason === 'CrashLoopBackOff') await this.deletePod(node, 60_000)
    },
    restart: () => this.deletePod(node, 60_000),
    logs: (tail) => this.#readLog(node, tail === undefined ? '' : `tailLines=${tail}`),
  })

  override reloadServer(node: string): Promise<void> {
    return reloadServer(this, node)
  }

  protected override readRaftLog(node: string): Promise<string> {
    return searchLog(this, node, RAFT_LINES)
  }

  async #readState(node: string): ReturnType<Server['state']> {
    const pod = await this.pod(node)
    const machine = pod?.spec.nodeName
    if (machine === undefined) return undefined
    const { state, lastState } = pod?.status.containerStatuses?.[0] ?? {}
    const isOff = (await this.can.power?.isOn(machine)) === false
    const isRunning = state?.running !== undefined && !isOff
    // Report a server as down only if Kubernetes will not restart it within seconds.
    const isLost = isOff || state?.waiting?.reason === 'CrashLoopBackOff'
    if (!isRunning && !isLost) return undefined
    const startedAt = state?.running?.startedAt ?? ''
    const exitCode = isOff ? KILLED : (lastState?.terminated?.exitCode ?? 0)
    return { running: isRunning, exitCode, startedAt }
  }

  /** Reads a pod's log. Returns '' if the pod or container is missing, or its host is off. */
  async #readLog(node: string, query: string): Promise<string> {
    const log = this.kubernetes.text(this.getApiPath(`pods/${node}/log?${query}`))
    return (await log.catch(() => undefined)) ?? ''
  }

  #events = () => this.kubernetes.list<TimedEvent>(this.getApiPath('events'))

  override async readWarnings(): Promise<readonly PlatformWarning[]> {
    const [events, pods] = await Promise.all([this.#events(), this.#pods()])
    const waiting = this.nodes.filter((_, i) => pods[i]?.spec.nodeName === undefined)
    const kills = this.nodes.flatMap((node, i) => findMemoryKill(node, pods[i], this.now()) ?? [])
    return [...listPodWarnings(events, { nodes: this.nodes, waiting }, this.now()), ...kills]
  }

  override readFailedJobs(sinceMs: number): Promise<string> {
    return readFailedJobs(this, sinceMs)
  }

  override async diagnoseOutage(): Promise<string | undefined> {
    type Backend = { conditions: { ready: boolean }; targetRef: { name: string } }
    const service = `${this.helm.fullName}-active`
    const selector = `labelSelector=kubernetes.io/service-name=${service}`
    const [healths, pods, slices] = await Promise.all([
      this.healths(),
      this.#pods(),
      this.kubernetes.list<{ endpoints: readonly Backend[] | null }>(
        `/apis/discovery.k8s.io/v1/namespaces/${this.namespace}/endpointslices?${selector}`,
      ),
    ])
    return explainOutage({
      healths,
      waiting: this.nodes.filter((_, i) => pods[i]?.spec.nodeName === undefined),
      service,
      leadsTo: slices
        .flatMap(({ endpoints }) => endpoints ?? [])
        .filter(({ conditions }) => conditions.ready)
        .map(({ targetRef }) => targetRef.name),
      values: this.data.options.kubernetes?.values,
    })
  }

  async logs(): Promise<Readonly<Record<string, string>>> {
    const orWhy = (log: Promise<string>) =>
      log.catch((error) => `no log: ${getErrorMessage(error)}\n`)
    const all = this.nodes.map(async (node) => {
      const logs = [this.#readLog(node, 'previous=true'), orWhy(this.server(node).logs())]
      return [node, (await Promise.all(logs)).join('')] as const
    })
    const events = orWhy(this.#events().then((all) => all.map(formatPodEvent).sort().join('')))
    const service = this.kubernetes.control.read('/run/log/service.log').catch(() => '')
    const logs = Object.fromEntries(await Promise.all(all))
    for (const [node, log] of await readDeletedPodLogs(this)) logs[node] = `${log}${logs[node]}`
    return { ...logs, kubernetes: await events, service: String(await service) }
  }

  /** Pods write their audit log to standard output. Hosts that are off are skipped. */
  override async filterAuditLogs(pipeline: string): Promise<string> {
    const script = `cat /var/log/kept/${this.namespace}_*/*/*.log | ${pipeline} || true`
    const workers = this.kubernetes.workers.map(this.kubernetes.host)
    return (await Promise.all(workers.map((each) => each.script(script).catch(() => '')))).join(
      '\n',
    )
  }

  /** Also waits until each pod was probed, but not until it is ready: a standby may never be. */
  override async settled(options: SettleOptions): Promise<void> {
    await super.settled(options)
    const areProbed = async () => {
      for (const pod of await this.#pods()) {
        const [status] = pod?.status.containerStatuses ?? []
        const probe = pod?.spec.containers?.[0]?.readinessProbe
        const dueMs = seconds((probe?.initialDelaySeconds ?? 0) + 2 * (probe?.periodSeconds ?? 0))
        const ageMs = this.now() - Date.parse(status?.state.running?.startedAt ?? '')
        if (!status?.ready && ageMs < dueMs) throw new NotYet(`${pod?.metadata.name} is not ready`)
      }
    }
    await until('all pods were probed', areProbed, {
      withinMs: minutes(5),
      everyMs: 250,
      ...options,
    })
  }

  override close(): void {
    super.close()
    this.kubernetes.disconnect()
  }

  /** Changes to pods are detected at the end, by {@link findLeftovers}. */
  override async watch(onAct: (text: string) => void): Promise<() => void> {
    this.#podsBefore = await this.#pods()
    return super.watch(onAct)
  }

  /** Also reports each server that was evicted, OOM-killed or killed by another process. */
  override async findLeftovers(): Promise<readonly EventBody[]> {
    const entered = String(await this.kubernetes.control.read('/run/log/exec.log'))
    for (const node of this.nodes)
      if (entered.includes(`/pods/${node}/exec`)) this.touched.add(node)
    const missingImages = await findMissingImages(this.kubernetes.control)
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
    ].map(toInterference)
    return [...missingImages, ...doubts, ...(await super.findLeftovers())]
  }
}

const formatPodEvent = ({ metadata, involvedObject, message }: TimedEvent): string =>
  `${metadata.creationTimestamp} ${involvedObject.name} ${message}\n`

/** Matches grep's output: `…/NAMESPACE_POD_UID/CONTAINER/0.log:TIME stderr F TEXT`. */
const LINE = /^\S+?_([^_/]+)_([^_/]+)\/\S+:(\S+) stderr F (.*)$/gm

/**
 * Reads the server logs that worker.sh has kept of deleted pods, by node. They are the only
 * evidence of a restore inside such a pod. Skips hosts that are off, and audit logs on stdout.
 */
async function readDeletedPodLogs(cluster: LocalCluster): Promise<ReadonlyMap<string, string>> {
  const { kubernetes, namespace, nodes } = cluster
  const grep = `grep -sH ' stderr F ' /var/log/kept/${namespace}_*/*/*.log || true`
  const workers = kubernetes.workers.map(kubernetes.host)
  const [pods, texts] = await Promise.all([
    Promise.all(nodes.map((node) => cluster.pod(node).catch(() => undefined))),
    Promise.all(workers.map((worker) => worker.script(grep).catch(() => ''))),
  ])
  const lines = [...texts.join('\n').matchAll(LINE)]
    .map(([, node, uid, time = '', text]) => ({ node, uid, at: Date.parse(time), text }))
    .filter(({ uid }) => !pods.some((pod) => pod?.metadata.uid === uid))
    .sort((a, b) => a.at - b.at)
  const joinLog = (node: string) =>
    lines.flatMap((line) => (line.node === node ? `${line.text}\n` : [])).join('')
  return new Map(nodes.map((node) => [node, joinLog(node)]))
}
