import type { Capabilities, Cluster, Server } from '../../cluster/cluster.ts'
import { GuestCluster, refuse } from '../../cluster/guest-cluster.ts'
import {
  type Claims,
  type Identity,
  type Infrastructure,
  leadsSince,
  type Visit,
} from '../../cluster/infrastructure.ts'
import { HostUnreachable } from '../../cluster/shell.ts'
import { maskSecrets } from '../../lib/secret.ts'
import { messageOf } from '../../lib/until.ts'
import type { ClusterEntry } from '../../project/clusters.ts'
import { Kubectl } from './kubectl.ts'
import { KUBECTL } from './target.ts'

/** The pods of one of the user's clusters. Nothing is left on them, so there is nothing to undo. */
export class Pods implements Infrastructure {
  readonly target = KUBECTL
  readonly #kubectl: Kubectl
  /** By node: the UID of the pod that has proved to be it. */
  readonly #proven = new Map<string, string>()

  constructor(entry: NonNullable<ClusterEntry['kubectl']>) {
    this.#kubectl = new Kubectl(entry)
  }

  async identify(claims: Claims): Promise<Identity> {
    if (claims.seal === 'shamir') {
      throw new Error('a new pod would stay sealed, so this needs auto-unseal; use "./drill watch"')
    }
    const { metadata } = await this.#kubectl.get<{ metadata: { uid: string } }>()
    await Promise.all(Object.keys(claims.nodes).map((node) => this.#identifyPod(node, claims)))
    return { key: 'namespace_uid', values: [metadata.uid] }
  }

  async #identifyPod(node: string, { nodes, peers, clusterId }: Claims): Promise<void> {
    const refusePod = (why: string): never => {
      throw new Error(`the pod ${node} ${why}`)
    }
    const { metadata, spec, status } =
      (await this.#kubectl.pod(node)) ?? refusePod('does not exist')
    const { name } =
      metadata.ownerReferences?.find(({ kind }) => kind === 'StatefulSet') ??
      refusePod('belongs to no StatefulSet, so it would not come back')
    const revision = ['get', `statefulset/${name}`, '--output=jsonpath={.status.updateRevision}']
    if ((await this.#kubectl.run(revision)) !== metadata.labels?.['controller-revision-hash']) {
      refusePod('is older than its StatefulSet, so it would come back changed; finish the rollout')
    }
    if (!spec.volumes?.some((each) => each.name === 'data' && each.persistentVolumeClaim)) {
      refusePod('has no persistent volume "data", so its Raft data would be lost')
    }
    const hosts = peers.map((peer) => peer.replace(/:\d+$/, ''))
    if (!hosts.some((host) => host.split('.')[0] === node || host === status.podIP)) {
      refusePod('is no Raft peer of the cluster')
    }
    const { url, leadsSince: claimed } = nodes[node] as Claims['nodes'][string]
    const port = spec.containers[0]?.ports?.[0]?.containerPort ?? 8200
    const api = `/pods/${url.protocol}${node}:${port}/proxy/v1/sys`
    const { cluster_id: id } = await this.#kubectl.get<{ cluster_id?: string }>(
      `${api}/seal-status`,
    )
    if (id !== clusterId || leadsSince(await this.#kubectl.get(`${api}/leader`)) !== claimed) {
      refusePod(`is not the server that responds at ${url.origin}`)
    }
    this.#proven.set(node, metadata.uid)
  }

  enter = async (visit: Visit): Promise<Cluster> =>
    new PodCluster(visit, this.#kubectl, new Map(this.#proven))

  undoFaults = async (): Promise<void> => {}

  findOldData = async (): Promise<readonly never[]> => []
}

class PodCluster extends GuestCluster {
  readonly target = KUBECTL
  override readonly restartsServers = true
  readonly #kubectl: Kubectl
  readonly #uids: ReadonlyMap<string, string>

  constructor(visit: Visit, kubectl: Kubectl, uids: ReadonlyMap<string, string>) {
    super(visit)
    this.#kubectl = kubectl
    this.#uids = uids
  }

  readonly can: Partial<Capabilities> = {
    pods: {
      idOf: async (node) => (await this.#kubectl.pod(node))?.metadata.uid,
      delete: async (node) => {
        this.permit(node, 'pod-deleted')
        // Without a grace period, the old server might still run beside the new one.
        const options = { gracePeriodSeconds: 1, preconditions: { uid: this.#uids.get(node) } }
        const path = this.#kubectl.pathOf(`/pods/${node}`)
        await this.#kubectl.run(['delete', '--raw', path, '--filename=-'], JSON.stringify(options))
      },
    },
  }

  server = (node: string): Server => ({
    kill: async (signal) => refuse(signal),
    start: async () => refuse('a start'),
    restart: async () => refuse('a restart'),
    logs: async () => {
      const since = `--since-time=${new Date(this.enteredAt).toISOString()}`
      const log = this.#kubectl.run(['logs', `pod/${node}`, since])
      return maskSecrets(await log.catch((error) => `no log: ${messageOf(error)}\n`), this.secrets)
    },
    state: async () => {
      const [status] = (await this.#kubectl.pod(node))?.status.containerStatuses ?? []
      const { startedAt } = status?.state.running ?? {}
      return startedAt === undefined ? undefined : { running: true, exitCode: 0, startedAt }
    },
  })

  findSurvivor = (): string | undefined => this.nodes[0]

  protected spawnOn(node: string): never {
    throw new HostUnreachable(`${node} is a pod, and has no login`)
  }

  protected async release(): Promise<void> {}
}
