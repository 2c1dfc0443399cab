import { seconds } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import { aim, type Fault, type FaultKind, findForEach, type Selector } from './fault.ts'
import { listFaultMachines } from './power.ts'

const BUDGET_ADVICE =
  'Kubernetes drains no host while a pod is not ready. Standbys are never ready unless readinessProbe.path has ?standbyok=true'

export const DRAINED: FaultKind<'drain' | 'power'> = {
  needs: ['drain', 'power'],
  name: 'drained',
  description:
    'drains the hosts of nodes one by one with "kubectl drain", as before a Kubernetes upgrade',
  selectors: ['leader,standby', '<nodes>'],
  async prepare({ can }, { on }) {
    const { pod = '', graceSeconds } = await can.drain.getPlacement(on[0])
    return { ...(await findForEach(on, can.power.findMachine)), pod, graceSeconds }
  },
  inject: ({ can }, fault) => can.drain.start(listFaultMachines(fault)),
  seenWithinMs: ({ found }) => seconds(30 + Number(found.graceSeconds)),
  // Check only the first node, because a disruption budget may block the other evictions.
  witness: ({ can }, { on: [node], found }) => [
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
