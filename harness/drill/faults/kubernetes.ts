import type { ClusterWith } from '../../cluster/cluster.ts'
import { minutes, seconds } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import {
  aim,
  type Fault,
  type FaultKind,
  findForEach,
  type PlannedFault,
  type Selector,
} from './fault.ts'
import { checkUnreachable, each } from './processes.ts'

const POD_DELETED: FaultKind<'pods'> = {
  needs: ['pods'],
  name: 'pod-deleted',
  incident: 'pod of {target} deleted',
  affects: ['nodes'],
  description: 'force-deletes the pod of a node; Kubernetes recreates it with the same disk',
  selectors: ['leader', 'standby', 'all', '<node>'],
  endsWithRestart: true,
  prepare: ({ can }, { on }) => findForEach(on, can.pods.findPodUid),
  inject: ({ can }, { on }) => each(on, can.pods.delete),
  witness: ({ can }, { on, found }) =>
    on.map((node) => async () => {
      const id = await can.pods.findPodUid(node)
      if (id === found[node]) throw new NotYet(`Kubernetes has not replaced the pod ${node}`)
      return `Kubernetes has ${id === undefined ? 'no' : 'another'} pod ${node}`
    }),
}

/**
 * Force-deletes the pod of a node (default: the leader), and keeps its volume. Needs `pods`.
 * @example fault: podDeleted('leader')
 */
export const podDeleted = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(POD_DELETED, selector)

const HOST_LOST: FaultKind<'power'> = {
  needs: ['power'],
  name: 'host-lost',
  incident: 'host of {target} lost',
  affects: ['nodes'],
  description: 'powers off the host of a node; Kubernetes still lists its pod',
  selectors: ['leader', 'standby', '<nodes>'],
  prepare: ({ can }, { on }) => findForEach(on, can.power.findMachine),
  inject: ({ can }, fault) => each(listFaultMachines(fault), can.power.turnOff),
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      if (await cluster.can.power.isOn(String(found[node])))
        throw new NotYet(`${found[node]} is running`)
      await checkUnreachable(cluster, node)
      return `host ${found[node]} is powered off, and ${node} is unreachable`
    }),
  heal: ({ can }, fault) => each(listFaultMachines(fault), can.power.turnOn),
}

/** Lists the machines that `prepare` found. Two nodes may share one, if the Helm values allow it. */
const listFaultMachines = ({ on, found }: PlannedFault): readonly string[] => [
  ...new Set(on.map((node) => String(found[node]))),
]

/**
 * Powers off the host of a node (default: the leader). A repair cannot power it on, because no
 * cloud API controls the workers. Needs `power`.
 * @example fault: hostLost('leader')
 */
export const hostLost = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(HOST_LOST, selector)

const BUDGET_ADVICE =
  'Kubernetes drains no host while a pod is not ready. Standbys are never ready unless readinessProbe.path has ?standbyok=true'

const DRAINED: FaultKind<'drain' | 'power'> = {
  needs: ['drain', 'power'],
  name: 'drained',
  incident: '{target} drained',
  affects: ['requests'],
  description:
    'drains the hosts of nodes one by one with "kubectl drain", as before a Kubernetes upgrade',
  selectors: ['leader,standby', '<nodes>'],
  async prepare({ can }, { on }) {
    const { pod = '', graceSeconds } = await can.drain.getPlacement(on[0] ?? '')
    return { ...(await findForEach(on, can.power.findMachine)), pod, graceSeconds }
  },
  inject: ({ can }, fault) => can.drain.start(listFaultMachines(fault)),
  seenWithinMs: ({ found }) => seconds(30 + Number(found.graceSeconds)),
  // Check only the first node, because a disruption budget may block the other evictions.
  witness: ({ can }, { on: [node = ''], found }) => [
    async () => {
      const left = String(found[node])
      const { machine: host, pod } = await can.drain.getPlacement(node)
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
  heal: ({ can }, fault) => can.drain.end(listFaultMachines(fault)),
}

/**
 * Drains the hosts of nodes one by one (default: the leader and one standby).
 * Needs `drain` and `power`.
 * @example fault: drained('leader,standby')
 */
export const drained = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(DRAINED, selector)

// The next two faults destroy the installation and its data, and need a restore. KMS and S3 survive.

const NAMESPACE_LOST: FaultKind<'namespace'> = {
  needs: ['namespace'],
  name: 'namespace-lost',
  incident: 'namespace lost',
  affects: ['nodes', 'disks'],
  description: "deletes Vault's namespace, with its pods, volumes, Services and jobs",
  selectors: ['all'],
  isRepairable: true,
  changes: ({ can }) => [`removes kubernetes */${can.workloads?.namespace}/*`],
  inject: ({ can }) => can.namespace.delete(),
  witness: (cluster) => [() => checkNamespaceGone(cluster)],
}

const KUBERNETES_LOST: FaultKind<'namespace' | 'rebuild'> = {
  needs: ['namespace', 'rebuild'],
  name: 'kubernetes-lost',
  incident: 'Kubernetes lost',
  affects: ['nodes', 'disks'],
  description:
    'replaces Kubernetes with an empty one that has a new CA, new keys and new UIDs; the operator gets its kubeconfig',
  selectors: ['all'],
  changes: () => ['removes kubernetes'],
  isRepairable: true,
  prepare: async ({ can }) => ({ id: await can.rebuild.id() }),
  inject: ({ can }) => can.rebuild.replace(),
  seenWithinMs: () => minutes(1),
  witness: (cluster, { found }) => [
    async () => {
      if ((await cluster.can.rebuild.id()) === found.id)
        throw new NotYet('Kubernetes has not been replaced')
      return `Kubernetes was replaced: ${await checkNamespaceGone(cluster)}`
    },
  ],
}

async function checkNamespaceGone(cluster: ClusterWith<'namespace'>): Promise<string> {
  const [left] = await cluster.can.namespace.findRemains()
  if (left !== undefined) throw new NotYet(`${left} exists`)
  await Promise.all(cluster.nodes.map((node) => checkUnreachable(cluster, node)))
  return 'the namespace and its volumes are gone, and all nodes are unreachable'
}

export const KUBERNETES_FAULTS = [POD_DELETED, HOST_LOST, DRAINED, NAMESPACE_LOST, KUBERNETES_LOST]

/**
 * Deletes Vault's namespace, with all volumes.
 * @example fault: namespaceLost()
 */
export const namespaceLost = (): Fault => aim(NAMESPACE_LOST)

/**
 * Replaces the Kubernetes cluster with an empty cluster that has a new CA, new keys and new UIDs.
 * KMS and S3 stay.
 * @example fault: kubernetesLost()
 */
export const kubernetesLost = (): Fault => aim(KUBERNETES_LOST)
