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

export const HOST_LOST: FaultKind<'power'> = {
  needs: ['power'],
  name: 'host-lost',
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
export const listFaultMachines = ({ on, found }: PlannedFault): readonly string[] => [
  ...new Set(on.map((node) => String(found[node]))),
]

/**
 * Powers off the host of a node (default: the leader). Needs `power`.
 * @example fault: hostLost('leader')
 */
export const hostLost = <const S extends string>(selector?: Selector<S>): Fault =>
  aim(HOST_LOST, selector)
