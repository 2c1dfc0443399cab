import { seconds } from '../lib/time.ts'
import { NotYet } from '../lib/until.ts'
import { aim, type Fault, type FaultKind, type PlannedFault, type Selector } from './fault.ts'
import { checkUnreachable, each } from './processes.ts'

const BUDGET_ADVICE =
  'Kubernetes drains no host while a pod is not ready. Standbys are never ready unless readinessProbe.path has ?standbyok=true'

/** Faults that exist only in Kubernetes. It repairs most of them itself, so there is little to heal. */

const HOST_LOST: FaultKind<'power'> = {
  needs: ['power'],
  name: 'host-lost',
  description: 'powers off the host of a node; Kubernetes still lists its pod',
  selectors: ['leader', 'standby'],
  prepare: ({ can }, { on }) => ofEach(on, can.power.machineOf),
  inject: ({ can }, fault) => each(hostsOf(fault), can.power.turnOff),
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      if (await cluster.can.power.isOn(String(found[node])))
        throw new NotYet(`${found[node]} is running`)
      await checkUnreachable(cluster, node)
      return `host ${found[node]} is powered off, and ${node} is unreachable`
    }),
  heal: ({ can }, fault) => each(hostsOf(fault), can.power.turnOn),
}

const SERVER_CRASHED: FaultKind<'pods'> = {
  needs: ['pods'],
  name: 'server-crashed',
  description: 'kills a server with SIGKILL; Kubernetes restarts its container',
  selectors: ['leader', 'standby'],
  prepare: (cluster, { on }) => ofEach(on, (node) => cluster.can.pods.containerOf(node)),
  inject: (cluster, { on }) => each(on, (node) => cluster.server(node).kill('SIGKILL')),
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const now = await cluster.can.pods.containerOf(node)
      if (now === '' || now === found[node]) {
        throw new NotYet(`${node} has no new container`)
      }
      return `Kubernetes has restarted ${node} in a new container`
    }),
}

const POD_DELETED: FaultKind<'pods'> = {
  needs: ['pods'],
  name: 'pod-deleted',
  description: 'force-deletes the pod of a node; Kubernetes recreates it',
  selectors: ['leader', 'standby'],
  settings: {
    disk: {
      default: 'stays',
      description: '"lost" also deletes its PVC',
      choices: ['stays', 'lost'],
    },
  },
  prepare: (cluster, fault) => ofEach(deletedBy(fault), (path) => cluster.can.pods.idOf(path)),
  inject: ({ can }, { on, settings }) =>
    can.pods.delete(on, { withDisks: settings.disk === 'lost' }),
  witness: (cluster, fault) =>
    deletedBy(fault).map((path) => async () => {
      const id = await cluster.can.pods.idOf(path)
      const what = path.replace('pods/', 'pod ').replace('persistentvolumeclaims/', 'disk ')
      if (id === fault.found[path]) throw new NotYet(`Kubernetes has the same ${what}`)
      return `Kubernetes has ${id === '' ? 'no' : 'another'} ${what}`
    }),
}

const podsOf = (nodes: readonly string[]): readonly string[] => nodes.map((node) => `pods/${node}`)

/** The pods, and their PVCs if those are deleted too. PVCs come first: reports name only the first. */
const deletedBy = ({ on, settings }: PlannedFault): readonly string[] => [
  ...(settings.disk === 'lost' ? on.map((node) => `persistentvolumeclaims/data-${node}`) : []),
  ...podsOf(on),
]

const POD_PARTITIONED: FaultKind<'pods'> = {
  needs: ['pods'],
  name: 'pod-partitioned',
  description:
    'partitions a pod by dropping all its packets; its server keeps running, and Kubernetes keeps the pod',
  selectors: ['leader', 'standby'],
  isRepairable: true,
  prepare: async (cluster, { on }) => ({
    ...(await ofEach(on, (node) => cluster.can.pods.containerOf(node))),
    ...(await ofEach(podsOf(on), (path) => cluster.can.pods.idOf(path))),
  }),
  inject: (cluster, { on }) =>
    each(on, (node) =>
      cluster.can.pods.inNetworkOf(
        node,
        'iptables -I INPUT ! -i lo -j DROP && iptables -I OUTPUT ! -o lo -j DROP',
      ),
    ),
  // The rules belong to the pod, so a server that restarts in it is still partitioned.
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const isSame = (await cluster.can.pods.idOf(`pods/${node}`)) === found[`pods/${node}`]
      if (!isSame) throw new NotYet(`Kubernetes no longer has this pod ${node}`)
      await checkUnreachable(cluster, node)
      return `Kubernetes has the same pod ${node}, and it is unreachable`
    }),
  heal: (cluster, { on, found }) =>
    each(on, async (node) => {
      if ((await cluster.can.pods.idOf(`pods/${node}`)) !== found[`pods/${node}`]) return
      const isSame = (await cluster.can.pods.containerOf(node)) === found[node]
      if (isSame) await cluster.can.pods.inNetworkOf(node, 'iptables -F')
      // Without its KMS, a restarted server is in a crash loop. A new pod has no rules.
      else await cluster.server(node).restart()
    }),
}

const DRAINED: FaultKind<'drain' | 'power'> = {
  needs: ['drain', 'power'],
  name: 'drained',
  description:
    'drains the hosts of nodes one by one with "kubectl drain", as before a Kubernetes upgrade',
  selectors: ['leader,standby', '<nodes>'],
  async prepare({ can }, { on }) {
    const { pod = '', graceSeconds } = await can.drain.placementOf(on[0])
    return { ...(await ofEach(on, can.power.machineOf)), pod, graceSeconds }
  },
  inject: ({ can }, fault) => can.drain.start(hostsOf(fault)),
  seenWithinMs: ({ found }) => seconds(30 + Number(found.graceSeconds)),
  // A disruption budget may block the eviction of the other nodes.
  witness: ({ can }, { on: [node], found }) => [
    async () => {
      const left = String(found[node])
      const { machine: host, pod } = await can.drain.placementOf(node)
      if (host === left) {
        if (pod !== found.pod) {
          throw new NotYet(
            `${node} is back on ${left}, because server.tolerations allow it. Remove the toleration for the taint node.kubernetes.io/unschedulable, or the one for all taints`,
          )
        }
        const log = await can.drain.lastMessage()
        const advice = log.includes('disruption budget') ? BUDGET_ADVICE : ''
        throw new NotYet(`${node} is on ${left}. ${log} ${advice}`.trim())
      }
      // With some Helm values, Kubernetes finds another host for the node at once.
      if (host !== undefined && !(await can.drain.isCordoned(left))) {
        throw new NotYet(`${left} is not cordoned`)
      }
      return `Kubernetes has evicted ${node} from ${left}, and it is on ${host ?? 'no host'}`
    },
  ],
  heal: ({ can }, fault) => can.drain.end(hostsOf(fault)),
}

/** Maps each name to the result of `find`. */
async function ofEach(
  names: readonly string[],
  find: (name: string) => Promise<string>,
): Promise<Readonly<Record<string, string>>> {
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await find(name)] as const)),
  )
}

/** Two nodes may share a host, if the Helm values allow it. */
const hostsOf = ({ on, found }: PlannedFault): readonly string[] => [
  ...new Set(on.map((node) => String(found[node]))),
]

export const KUBERNETES_FAULTS = [HOST_LOST, SERVER_CRASHED, POD_DELETED, POD_PARTITIONED, DRAINED]

/**
 * Powers off the host of a node; by default of the leader. Kubernetes only.
 * @example fault: hostLost('leader')
 */
export const hostLost = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(HOST_LOST, selector)

/**
 * Kills a server with SIGKILL; by default the leader. Its container is restarted. Kubernetes only.
 * @example fault: serverCrashed('leader')
 */
export const serverCrashed = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(SERVER_CRASHED, selector)

/**
 * Force-deletes the pod of a node; by default of the leader. Its PVC stays. Kubernetes only.
 * @example fault: podDeleted('leader')
 */
export const podDeleted = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(POD_DELETED, selector)

/**
 * Force-deletes the pod of a node, and its PVC. Kubernetes only.
 * @example fault: podAndDiskDeleted('standby')
 */
export const podAndDiskDeleted = <const S extends string>(selector: Selector<S>): Fault =>
  aim(POD_DELETED, selector, { disk: 'lost' })

/**
 * Drops all packets of a pod; by default of the leader. Kubernetes only.
 * @example fault: podPartitioned('leader')
 */
export const podPartitioned = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(POD_PARTITIONED, selector)

/**
 * Drains the hosts of nodes one by one; by default of the leader and one standby. Kubernetes only.
 * @example fault: drained('leader,standby')
 */
export const drained = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(DRAINED, selector)
