import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type Dockerode from 'dockerode'
import { PROGRAMS } from '../../cluster/programs.ts'
import {
  Container,
  type ContainerSpec,
  createContainer,
  type File,
} from '../../docker/containers.ts'
import type { Engine } from '../../docker/engine.ts'
import { labelsOf } from '../../docker/sweep.ts'
import type { Image } from '../../images/images.ts'
import { type Endpoint, HttpClient } from '../../lib/http.ts'
import { messageOf, NotYet, until } from '../../lib/until.ts'
import type { Product } from '../../record/plan.ts'

/** The NodePorts of our Services. Kubernetes assigns no port below 30086 automatically. */
export const NODE_PORTS = { balancer: 30010, nodes: [30011, 30012, 30013] }

/** The pods of the StatefulSet. */
export const nodesOf = (product: Product): readonly string[] =>
  [0, 1, 2].map((i) => `${product}-${i}`)

const API_PORT = 6443

/** Nested containers need these beyond Docker's defaults. `--privileged` would be too much. */
const CAPABILITIES = ['SYS_ADMIN', 'NET_ADMIN', 'SYS_PTRACE', 'SYSLOG']

const KUBECONFIG = '/etc/kubernetes/super-admin.conf'
/** Exists when everything is ready. */
const TOKEN = '/run/token'

/** A real Kubernetes in containers: one for the control plane, and one for each worker host. */
export class Kubernetes {
  readonly workers = ['worker-1', 'worker-2', 'worker-3'] as const
  readonly #docker: Dockerode
  readonly #run: string
  #api: Promise<{ readonly http: HttpClient; readonly authorization: string }> | undefined

  constructor(docker: Dockerode, run: string) {
    this.#docker = docker
    this.#run = run
  }

  /** Killing it simulates a power failure. */
  host = (name: string): Container => new Container(this.#docker, `drill-${this.#run}-${name}`)

  get control(): Container {
    return this.host('control')
  }

  /**
   * Where this host reaches the nodes, and the Service of the clients as `balancer`.
   * @param ca certificate that they have to trust; without it, there is no TLS
   */
  async endpoints(product: Product, ca?: string): Promise<Readonly<Record<string, Endpoint>>> {
    const nodes = nodesOf(product).map((node, i) => [node, NODE_PORTS.nodes[i] ?? 0] as const)
    const all = [['balancer', NODE_PORTS.balancer] as const, ...nodes].map(async ([name, port]) => {
      const tls = ca && { ca, servername: 'balancer' }
      return [name, { ...(await this.control.endpoint(port)), ...tls }] as const
    })
    return Object.fromEntries(await Promise.all(all))
  }

  /**
   * Calls the API server directly, at less than 1% of the cost of `kubectl`.
   * @param path such as `/api/v1/nodes`
   * @returns `undefined` when there is no such object
   */
  async get<T>(path: string): Promise<T | undefined> {
    this.#api ??= this.#connect()
    const { http, authorization } = await this.#api
    const response = await http.send({
      method: 'GET',
      path,
      headers: { authorization },
      withinMs: 5000,
    })
    if (response.status === 404) return undefined
    if (response.status !== 200)
      throw new Error(`Kubernetes returned ${response.status} for ${path}`)
    return JSON.parse(String(response.body))
  }

  async #connect() {
    const ca = String(await this.control.read('/shared/ca.crt'))
    const api = await this.control.endpoint(API_PORT)
    const http = new HttpClient({ ...api, ca, servername: 'kubernetes' })
    return { http, authorization: `Bearer ${String(await this.control.read(TOKEN)).trim()}` }
  }

  /** Runs `kubectl` as an administrator and returns its output. @throws {Error} */
  async kubectl(args: readonly string[], input?: string, withinMs = 15_000): Promise<string> {
    const { exitCode, output } = await this.control.exec(['kubectl', ...args], {
      withinMs,
      ...(input !== undefined && { input }),
    })
    if (exitCode === 0) return output
    const last = output.trim().split('\n').at(-1)
    throw new Error(`kubectl ${args.join(' ').slice(0, 120)}: ${last}`)
  }
}

type StartOptions = {
  readonly run: string
  readonly network: { readonly name: string; readonly address: (n: number) => string }
  readonly image: Image
  readonly signal?: AbortSignal | undefined
}

/** Returns when all hosts are ready for pods. @throws {Error} when Docker refuses */
export async function startKubernetes(
  engine: Engine,
  { run, network, image, signal }: StartOptions,
): Promise<Kubernetes> {
  const { docker } = engine
  const labels = labelsOf(run)
  const kubernetes = new Kubernetes(docker, run)
  const { control, workers } = kubernetes
  const controlIp = network.address(CONTROL)
  const addresses = workers.map((_, i) => network.address(CONTROL + 1 + i))
  const volume = async (name: string) => {
    await docker.createVolume({ Name: `drill-${run}-${name}`, Labels: { ...labels } })
    return `drill-${run}-${name}`
  }
  const shared = await volume('shared')
  const start = async (name: string, ip: string, more: Partial<ContainerSpec>) => {
    const container = await createContainer(docker, {
      name: kubernetes.host(name).name,
      image,
      hostname: name,
      labels,
      network: { name: network.name, ip },
      ...more,
      env: {
        PATH: '/opt/kubernetes:/usr/sbin:/usr/bin:/sbin:/bin',
        own: ip,
        workers: addresses.join(' '),
        ...more.env,
      },
      files: ['common.sh', `${name.replace(/-\d/, '')}.sh`].map(scriptOf),
      volumes: { [shared]: '/shared', ...more.volumes },
    })
    await container.start()
  }
  const starts = [
    start('control', controlIp, {
      command: ['/opt/drill/control.sh'],
      env: { KUBECONFIG, version: image.version },
      capabilities: ['NET_ADMIN'],
      ...(!engine.isLocal && { publish: [API_PORT, ...Object.values(NODE_PORTS).flat()] }),
    }),
    ...workers.map(async (name, i) =>
      start(name, addresses[i] ?? '', {
        command: ['/opt/drill/worker.sh'],
        env: { KUBECONFIG: '/shared/super-admin.conf', control: controlIp, number: String(i + 1) },
        capabilities: CAPABILITIES,
        isKubernetesHost: true,
        volumes: { [await volume(name)]: '/var/lib/worker', ...PROGRAMS },
      }),
    ),
  ]
  // Wait for all, even if one fails: a container created after the clean-up would be left behind.
  await Promise.allSettled(starts)
  await Promise.all(starts)
  const all = ['control', ...workers].map(kubernetes.host)
  const ended = await until(
    'Kubernetes is ready',
    async () => {
      const states = await Promise.all(all.map((each) => each.state()))
      const dead = all.find((_, i) => !states[i]?.running)
      if (dead === undefined && !(await control.has(TOKEN))) throw new NotYet('it is starting')
      return dead
    },
    { withinMs: 240_000, everyMs: 250, signal },
  )
  if (ended === undefined) return kubernetes
  const log = await ended.logs(5).catch(messageOf)
  throw new Error(
    `Kubernetes does not start: ${ended.name} has exited. Its containers need the capabilities ${CAPABILITIES.join(', ')}, and your engine may not grant them. Last log lines:\n${log.trim()}`,
  )
}

/** Docker assigns the lowest addresses to containers without a static one. */
const CONTROL = 1000

const scriptOf = (name: string): File => ({
  path: `/opt/drill/${name}`,
  content: readFileSync(join(import.meta.dirname, name)),
  mode: 0o755,
})
