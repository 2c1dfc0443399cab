import { KubernetesCluster } from '../kube/kubernetes-cluster.ts'
import { seconds } from '../lib/time.ts'
import { NotYet } from '../lib/until.ts'
import { aim, type Fault, type FaultKind, type PlannedFault } from './fault.ts'
import { each, isSilent } from './processes.ts'

const BUDGET_ADVICE =
  'Kubernetes drains no host while a pod is not ready. Standbys are never ready unless readinessProbe.path has ?standbyok=true'

/** What only Kubernetes can do to a node. It also repairs most of it, so there is little to heal. */

const MACHINE_LOST: FaultKind<KubernetesCluster> = {
  needs: KubernetesCluster,
  name: 'host-lost',
  does: 'cuts the power of the machine of a node; Kubernetes still lists its pod',
  targets: ['leader', 'standby'],
  prepare: (cluster, { on }) => ofEach(on, (node) => cluster.machineOf(node)),
  inject: ({ kubernetes }, fault) =>
    each(machinesUnder(fault), (machine) => kubernetes.machine(machine).kill('SIGKILL')),
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const state = await cluster.kubernetes.machine(String(found[node])).state()
      if (state?.running) throw new NotYet(`${found[node]} runs`)
      await isSilent(cluster, node)
      return `Docker says that ${found[node]} is off, and ${node} answers nobody`
    }),
  heal: ({ kubernetes }, fault) =>
    each(machinesUnder(fault), (machine) => kubernetes.machine(machine).start()),
}

const SERVER_CRASHED: FaultKind<KubernetesCluster> = {
  needs: KubernetesCluster,
  name: 'server-crashed',
  does: 'ends a server with SIGKILL; Kubernetes restarts its container',
  targets: ['leader', 'standby'],
  prepare: (cluster, { on }) => ofEach(on, (node) => cluster.containerOf(node)),
  inject: (cluster, { on }) => each(on, (node) => cluster.server(node).kill('SIGKILL')),
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const now = await cluster.containerOf(node)
      if (now === '' || now === found[node]) {
        throw new NotYet(`${node} runs in no other container`)
      }
      return `Kubernetes says that ${node} runs in another container`
    }),
}

const POD_DELETED: FaultKind<KubernetesCluster> = {
  needs: KubernetesCluster,
  name: 'pod-deleted',
  does: 'deletes the pod of a node by force; Kubernetes makes a new one',
  targets: ['leader', 'standby'],
  settings: { disk: { default: 'stays', says: 'with "lost", its disk is deleted too' } },
  prepare: (cluster, fault) => ofEach(deletedBy(fault), (path) => cluster.idOf(path)),
  async inject({ kubernetes }, { on, settings }) {
    const remove = ['delete', '--namespace=vault', '--wait=false']
    const disks = on.map((node) => `data-${node}`)
    if (settings.disk === 'lost') await kubernetes.kubectl([...remove, 'pvc', ...disks])
    await kubernetes.kubectl([...remove, 'pod', ...on, '--force', '--grace-period=0'])
  },
  witness: (cluster, fault) =>
    deletedBy(fault).map((path) => async () => {
      const id = await cluster.idOf(path)
      const what = path.replace('pods/', 'pod ').replace('persistentvolumeclaims/', 'disk ')
      if (id === fault.found[path]) throw new NotYet(`Kubernetes has the same ${what}`)
      return `Kubernetes has ${id === '' ? 'no' : 'another'} ${what}`
    }),
}

const podsOf = (nodes: readonly string[]): readonly string[] => nodes.map((node) => `pods/${node}`)

/** Pods, and disks where they are lost too. These come first, because reports name only the first. */
const deletedBy = ({ on, settings }: PlannedFault): readonly string[] => [
  ...(settings.disk === 'lost' ? on.map((node) => `persistentvolumeclaims/data-${node}`) : []),
  ...podsOf(on),
]

const POD_CUT_OFF: FaultKind<KubernetesCluster> = {
  needs: KubernetesCluster,
  name: 'pod-partitioned',
  does: 'drops all packets of a node; its server runs, and Kubernetes keeps its pod',
  targets: ['leader', 'standby'],
  isRepairable: true,
  prepare: async (cluster, { on }) => ({
    ...(await ofEach(on, (node) => cluster.containerOf(node))),
    ...(await ofEach(podsOf(on), (path) => cluster.idOf(path))),
  }),
  inject: (cluster, { on }) =>
    each(on, (node) =>
      cluster.inNetworkOf(
        node,
        'iptables -I INPUT ! -i lo -j DROP && iptables -I OUTPUT ! -o lo -j DROP',
      ),
    ),
  // The rules belong to the pod. A server that is started again in it is cut off too.
  witness: (cluster, { on, found }) =>
    on.map((node) => async () => {
      const isSame = (await cluster.idOf(`pods/${node}`)) === found[`pods/${node}`]
      if (!isSame) throw new NotYet(`Kubernetes no longer has this pod ${node}`)
      await isSilent(cluster, node)
      return `Kubernetes has the same pod ${node}, and it answers nobody`
    }),
  heal: (cluster, { on, found }) =>
    each(on, async (node) => {
      if ((await cluster.idOf(`pods/${node}`)) !== found[`pods/${node}`]) return
      const isSame = (await cluster.containerOf(node)) === found[node]
      if (isSame) await cluster.inNetworkOf(node, 'iptables -F')
      // Without its KMS, a server that was started again ends each time. A new pod has no rules.
      else await cluster.server(node).restart()
    }),
}

const DRAINED: FaultKind<KubernetesCluster> = {
  needs: KubernetesCluster,
  name: 'drained',
  does: 'drains the machines of nodes with "kubectl drain", one by one, as before an upgrade',
  targets: ['leader,standby', '<nodes>'],
  async prepare(cluster, { on }) {
    const pod = await cluster.pod(on[0])
    return {
      ...(await ofEach(on, (node) => cluster.machineOf(node))),
      pod: pod?.metadata.uid ?? '',
      graceSeconds: pod?.spec.terminationGracePeriodSeconds ?? 30,
    }
  },
  async inject({ kubernetes }, fault) {
    const drain = `kubectl drain ${machinesUnder(fault).join(' ')} --ignore-daemonsets --delete-emptydir-data`
    await kubernetes.control.script(`${drain} > /run/log/drain.log 2>&1 & echo $! > /run/drain.pid`)
  },
  seenWithinMs: ({ found }) => seconds(30 + Number(found.graceSeconds)),
  // A disruption budget may keep the other nodes where they are.
  witness: (cluster, { on: [node], found }) => [
    async () => {
      const left = String(found[node])
      const pod = await cluster.pod(node)
      const machine = pod?.spec.nodeName
      if (machine === left) {
        if (pod?.metadata.uid !== found.pod) {
          throw new NotYet(
            `${node} is back on ${left}, because server.tolerations allow it. Remove the toleration for the taint node.kubernetes.io/unschedulable, or the one for all taints`,
          )
        }
        const log = await cluster.kubernetes.control.script('tail -n 1 /run/log/drain.log || true')
        const advice = log.includes('disruption budget') ? BUDGET_ADVICE : ''
        throw new NotYet(`${node} is on ${left}. ${log.trim()} ${advice}`.trim())
      }
      // With some values, Kubernetes finds another machine for the node at once.
      if (machine !== undefined && !(await cluster.isCordoned(left))) {
        throw new NotYet(`${left} takes pods`)
      }
      return `Kubernetes has taken ${node} from ${left}, and it is on ${machine ?? 'no machine'}`
    },
  ],
  heal: async ({ kubernetes }, fault) => {
    // Otherwise it goes on to the next node as soon as the first one is back.
    await kubernetes.control.script('kill "$(cat /run/drain.pid)" || true')
    await kubernetes.kubectl(['uncordon', ...machinesUnder(fault)])
  },
}

/** What `find` says of each name. */
async function ofEach(
  names: readonly string[],
  find: (name: string) => Promise<string>,
): Promise<Readonly<Record<string, string>>> {
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await find(name)] as const)),
  )
}

/** Two nodes may share a machine, where the values of the chart allow it. */
const machinesUnder = ({ on, found }: PlannedFault): readonly string[] => [
  ...new Set(on.map((node) => String(found[node]))),
]

export const KUBERNETES_FAULTS = [MACHINE_LOST, SERVER_CRASHED, POD_DELETED, POD_CUT_OFF, DRAINED]

export const hostLost = (target?: string): Fault => aim(MACHINE_LOST, target)
export const serverCrashed = (target?: string): Fault => aim(SERVER_CRASHED, target)
export const podDeleted = (target?: string): Fault => aim(POD_DELETED, target)
export const podAndDiskDeleted = (target: string): Fault =>
  aim(POD_DELETED, target, { disk: 'lost' })
export const podPartitioned = (target?: string): Fault => aim(POD_CUT_OFF, target)
export const drained = (target?: string): Fault => aim(DRAINED, target)
