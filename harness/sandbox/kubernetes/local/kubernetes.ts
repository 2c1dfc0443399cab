import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { settleAll } from '../../../lib/all-or-none.ts'
import { getErrorMessage } from '../../../lib/error-message.ts'
import type { File } from '../../../lib/files.ts'
import type { Endpoint } from '../../../lib/http.ts'
import { NotYet, until } from '../../../lib/until.ts'
import { Container, type ContainerSpec, createContainer } from '../../engine/containers.ts'
import type { Engine } from '../../engine/engine.ts'
import { buildRunLabels } from '../../engine/sweep.ts'
import type { Image } from '../../images/images.ts'
import { PROGRAMS } from '../../images/programs.ts'
import { type KubernetesAccess, KubernetesApi } from '../api.ts'

/**
 * Ports of the control host. `balancer` is the NodePort of the clients' Service. Each of `nodes` is
 * forwarded to one pod by `reach_pods` in control.sh. Kubernetes assigns no port below 30086
 * automatically.
 */
export const NODE_PORTS = { balancer: 30010, nodes: [30011, 30012, 30013, 30014, 30015] }

const API_PORT = 6443

/** The extra capabilities that nested containers need. `--privileged` would grant too much. */
const CAPABILITIES = ['SYS_ADMIN', 'NET_ADMIN', 'SYS_PTRACE', 'SYSLOG']

const KUBECONFIG = '/etc/kubernetes/super-admin.conf'
/** control.sh creates this file when Kubernetes is ready. */
const READY = '/run/ready'

/** A real Kubernetes in containers: one for the control plane, and one for each worker host. */
export class Kubernetes extends KubernetesApi {
  readonly workers: readonly string[]
  readonly #docker: Dockerode
  readonly #run: string

  constructor(docker: Dockerode, run: string, { workers }: Addresses) {
    super(() => readApiAccess(this.control))
    this.#docker = docker
    this.#run = run
    this.workers = workers.map((_, i) => `worker-${i + 1}`)
  }

  /** Returns the container of a host. Killing it simulates a power failure. */
  host = (name: string): Container => new Container(this.#docker, `drill-${this.#run}-${name}`)

  get control(): Container {
    return this.host('control')
  }

  /**
   * Returns the endpoint of each node, and of the clients' Service as `balancer`.
   * @param ca the CA certificate to trust; if unset, the endpoints use plain HTTP
   */
  async endpoints(
    pods: readonly string[],
    ca?: string,
  ): Promise<Readonly<Record<string, Endpoint>>> {
    const nodes = pods.map((node, i) => [node, NODE_PORTS.nodes[i] ?? 0] as const)
    const all = [['balancer', NODE_PORTS.balancer] as const, ...nodes].map(async ([name, port]) => {
      const tls = ca && { ca, servername: 'balancer' }
      return [name, { ...(await this.control.endpoint(port)), ...tls }] as const
    })
    return Object.fromEntries(await Promise.all(all))
  }
}

async function readApiAccess(control: Container): Promise<KubernetesAccess> {
  const ca = String(await control.read('/shared/ca.crt'))
  const endpoint = { ...(await control.endpoint(API_PORT)), ca, servername: 'kubernetes' }
  return { endpoint, token: String(await control.read('/shared/token')).trim() }
}

/** The static IP addresses in the run's Docker network. */
export type Addresses = {
  /** The control host. Pods see this address as the source of the clients' requests. */
  readonly control: string
  readonly workers: readonly string[]
  /** The source address of the harness's direct requests to pods. */
  readonly observer: string
  readonly operator: string
}

/** Picks high addresses, because Docker assigns the lowest ones to other containers. */
export const assignAddresses = (address: (n: number) => string, nodes = 3): Addresses => ({
  control: address(1000),
  workers: Array.from({ length: Math.max(3, nodes) }, (_, i) => address(1001 + i)),
  observer: address(1010),
  operator: address(1011),
})

type HostOptions = {
  readonly run: string
  readonly network: string
  readonly addresses: Addresses
  readonly namespace: string
  readonly image: Image
  readonly signal?: AbortSignal | undefined
}

/** Starts Kubernetes, and waits until all hosts are ready for pods. @throws {Error} if a host fails */
export async function startKubernetes(engine: Engine, options: HostOptions): Promise<Kubernetes> {
  const { docker } = engine
  const { run, signal } = options
  const kubernetes = new Kubernetes(docker, run, options.addresses)
  for (const name of ['shared', 'clients', ...kubernetes.workers]) {
    await docker.createVolume({ Name: `drill-${run}-${name}`, Labels: { ...buildRunLabels(run) } })
  }
  const specs = [
    buildControlSpec(options, engine),
    ...kubernetes.workers.map((name, i) => buildWorkerSpec(options, name, i)),
  ]
  const starts = specs.map(async (spec) => (await createContainer(docker, spec)).start())
  // Wait for all, even if one fails: a container created after the clean-up would be left behind.
  await settleAll(starts)
  await waitForKubernetes(kubernetes, signal)
  return kubernetes
}

function buildControlSpec(options: HostOptions, { isLocal }: Engine): ContainerSpec {
  const { run, addresses, image } = options
  const spec = buildHostSpec(options, 'control', addresses.control)
  return {
    ...spec,
    env: {
      ...spec.env,
      KUBECONFIG,
      version: image.version,
      namespace: options.namespace,
      observer: addresses.observer,
      pod_ports: NODE_PORTS.nodes.join(' '),
    },
    capabilities: ['NET_ADMIN'],
    // An attempt to reach a lost pod stays in conntrack for 2 min. A client that uses its source port
    // again in that time is sent to that pod, although the Service has long dropped it. The engine
    // has to set this, because /proc/sys is read-only in the container.
    sysctls: { 'net.netfilter.nf_conntrack_tcp_timeout_syn_sent': '3' },
    volumes: { ...spec.volumes, [`drill-${run}-clients`]: '/opt/clients' },
    ...(!isLocal && { publish: [API_PORT, ...Object.values(NODE_PORTS).flat()] }),
  }
}

function buildWorkerSpec(options: HostOptions, name: string, index: number): ContainerSpec {
  const { run, addresses } = options
  const spec = buildHostSpec(options, name, addresses.workers[index] ?? '')
  return {
    ...spec,
    env: {
      ...spec.env,
      KUBECONFIG: '/shared/super-admin.conf',
      number: String(index + 1),
    },
    capabilities: CAPABILITIES,
    nestsContainers: true,
    volumes: { ...spec.volumes, [`drill-${run}-${name}`]: '/var/lib/worker', ...PROGRAMS },
  }
}

function buildHostSpec(options: HostOptions, name: string, ip: string): ContainerSpec {
  const { run, network, addresses, image } = options
  const script = `${name.replace(/-\d/, '')}.sh`
  return {
    name: `drill-${run}-${name}`,
    image,
    command: [`/opt/drill/${script}`],
    hostname: name,
    labels: buildRunLabels(run),
    network: { name: network, ip },
    env: {
      PATH: '/opt/kubernetes:/usr/sbin:/usr/bin:/sbin:/bin',
      own: ip,
      control: addresses.control,
      workers: addresses.workers.join(' '),
    },
    files: ['common.sh', 'registry.py', 'watch-pods.py', script].map(readHostScript),
    volumes: { [`drill-${run}-shared`]: '/shared' },
  }
}

const readHostScript = (name: string): File => ({
  path: `/opt/drill/${name}`,
  content: readFileSync(join(import.meta.dirname, name)),
  mode: 0o755,
})

/** Waits until all hosts are ready for pods. @throws {Error} when one of them exits */
export async function waitForKubernetes(
  kubernetes: Kubernetes,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { control, workers } = kubernetes
  const all = ['control', ...workers].map(kubernetes.host)
  const ended = await until(
    'Kubernetes is ready',
    async () => {
      const states = await Promise.all(all.map((each) => each.state()))
      const dead = all.find((_, i) => !states[i]?.running)
      if (dead === undefined && !(await control.has(READY))) throw new NotYet('still starting')
      return dead
    },
    { withinMs: 240_000, everyMs: 250, signal },
  )
  if (ended === undefined) return
  const log = await ended.logs(5).catch(getErrorMessage)
  throw new Error(
    `Kubernetes does not start: ${ended.name} has exited. The containers of Kubernetes need the capabilities ${CAPABILITIES.join(', ')}, and your engine may not grant them. Last log lines:\n${log.trim()}`,
  )
}
