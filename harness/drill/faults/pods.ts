import { NotYet } from '../../lib/until.ts'
import { aim, type Fault, type FaultKind, findForEach, type Selector } from './fault.ts'
import { each } from './processes.ts'

export const POD_DELETED: FaultKind<'pods'> = {
  needs: ['pods'],
  name: 'pod-deleted',
  description: 'force-deletes the pod of a node; Kubernetes recreates it with the same disk',
  selectors: ['leader', 'standby', 'all', '<node>'],
  endsWithRestart: true,
  prepare: ({ can }, { on }) => findForEach(on, can.pods.findPodUid),
  inject: ({ can }, { on }) => each(on, can.pods.delete),
  witness: ({ can }, { on, found }) =>
    on.map((node) => async () => {
      const id = await can.pods.findPodUid(node)
      if (id === found[node]) throw new NotYet(`Kubernetes has the same pod ${node}`)
      return `Kubernetes has ${id === undefined ? 'no' : 'another'} pod ${node}`
    }),
}

/**
 * Force-deletes the pod of a node (default: the leader), and keeps its volume. Needs `pods`.
 * @example fault: podDeleted('leader')
 */
export const podDeleted = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(POD_DELETED, selector)
