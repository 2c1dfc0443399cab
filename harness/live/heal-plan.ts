import { describeLackOfSpace } from '../cluster/disk-space.ts'
import type { HealVerb } from './ssh/hosts.ts'
import type { HostState } from './ssh/types.ts'

/** The state of the hosts. `failures` has a message for each host whose state is unknown. */
export type Observed = {
  readonly hosts: readonly HostState[]
  readonly failures: readonly string[]
}

/** One step of `heal`. It finishes on all its hosts before the next step begins. */
export type HealStep = { readonly verb: HealVerb; readonly hosts: readonly HostState[] }

/** A plan has either automatic steps or manual instructions. With neither, the cluster serves. */
export type HealPlan = { readonly steps: readonly HealStep[]; readonly manual: readonly string[] }

/**
 * Decides the next thing to do for a cluster, from the state of each node alone. It needs no memory
 * of an earlier plan, so `heal` can be interrupted at any point.
 * @param mayReplaceData `--old-data`: the old data may replace what a repair has written
 */
export function planHeal({ hosts, failures }: Observed, mayReplaceData: boolean): HealPlan {
  // Undo the faults on the reachable hosts first, even if another host is unreachable.
  const faulty = hosts.filter(({ runningDrill, hasUndo }) => runningDrill || hasUndo)
  if (faulty.length > 0) return perform({ verb: 'undo_leftovers', hosts: faulty })
  if (failures.length > 0) {
    return leaveToPerson(
      ...failures,
      'Make each host reachable. A host that does not answer may be the leader',
    )
  }
  const leaders = hosts.filter(({ health }) => health === 'leader')
  if (leaders.length > 1) {
    return leaveToPerson(
      `There are several leaders: ${listNodes(leaders)}. Decide which has the right data, and stop the other servers`,
    )
  }
  const [leader] = leaders
  return leader ? planJoin(hosts, leader) : planRollback(hosts, mayReplaceData)
}

/** Plans how the other nodes rejoin the leader. A cluster with a leader is never rolled back. */
function planJoin(hosts: readonly HostState[], leader: HostState): HealPlan {
  if (hosts.some(({ oldData }) => oldData?.clusterId && oldData.clusterId !== leader.clusterId)) {
    return leaveToPerson(
      `${leader.node} leads a new cluster, into which no backup of yours was restored. Finish the restore with your runbook. ${describeRollback(hosts)}`,
    )
  }
  const strangers = hosts.filter(
    ({ health, clusterId }) => health === 'standby' && clusterId !== leader.clusterId,
  )
  if (strangers.length > 0) {
    return leaveToPerson(
      `${leader.node} leads, and another cluster runs on ${listNodes(strangers)}. Decide which has the right data, and replace the other nodes`,
    )
  }
  // Nodes with pre-fault data could form a second cluster next to the repaired one.
  const stale = hosts.filter(({ data, health }) => data === 'old' && health !== 'standby')
  // If a surviving node leads while most nodes are stale, a quorum recovery must have run.
  const isRepaired = leader.oldData ? leader.data === 'other' : stale.length > hosts.length / 2
  if (isRepaired && stale.length > 0) {
    return leaveToPerson(
      `${leader.node} leads with the data of a repair, and the old data is on ${listNodes(stale)}. Replace those nodes with your runbook`,
    )
  }
  return planStart(hosts)
}

function planRollback(hosts: readonly HostState[], mayReplaceData: boolean): HealPlan {
  const lacking = hosts.filter(({ oldData, data }) => oldData && data !== 'old')
  if (lacking.length === 0) return planStart(hosts)
  const repaired = lacking.filter(({ data }) => data === 'other')
  const survivors = findSurvivors(hosts)
  // Rolling back only some voters can make Raft lose committed writes.
  if (survivors.length > 0 && (repaired.length > 0 || !mayReplaceData)) {
    const hasQuorum = survivors.length > hosts.length / 2
    return leaveToPerson(
      `No node leads, and the data on ${listNodes(survivors)} may be newer than the old data`,
      ...(hasQuorum
        ? advise(survivors)
        : [`Recover the quorum on ${listNodes(survivors)} with your runbook`]),
      repaired.length > 0
        ? `--old-data is refused, because ${listNodes(repaired)} would lose acknowledged writes`
        : 'If nobody has changed the Raft peers since the fault, you can add --old-data instead',
    )
  }
  const isUnsealed = (repaired.length > 0 ? hosts : lacking).some(mayBeUnsealed)
  if (isUnsealed || (repaired.length > 0 && !mayReplaceData)) {
    return leaveToPerson(
      `A repair has begun, and no node leads. Finish the repair with your runbook. ${describeRollback(hosts)}`,
    )
  }
  const full = lacking.flatMap(
    ({ node, oldData }) =>
      (oldData && describeLackOfSpace(node, 'a copy of the old data', oldData)) ?? [],
  )
  if (full.length > 0) return leaveToPerson(...full)
  return perform(
    { verb: 'copy_old_data', hosts: lacking },
    { verb: 'halt_sealed_server', hosts: lacking },
    // Move the repair's data aside on all nodes before any node gets its pre-fault data back.
    { verb: 'keep_newer_data', hosts: repaired },
    { verb: 'install_old_data', hosts: lacking },
    { verb: 'start_server', hosts: hosts.filter(({ oldData }) => oldData) },
  )
}

/** Starts the servers that a drill or an earlier `heal` has left stopped. */
function planStart(hosts: readonly HostState[]): HealPlan {
  const stopped = hosts.filter(
    ({ health, oldData, data }) => health === 'stopped' && oldData && data !== 'other',
  )
  if (stopped.length > 0) return perform({ verb: 'start_server', hosts: stopped })
  return leaveToPerson(...advise(hosts))
}

const findSurvivors = (hosts: readonly HostState[]): readonly HostState[] =>
  hosts.filter(({ oldData, data }) => !oldData && data !== 'none')

/** Whether a server may be unsealed, and so could become the leader at any moment. */
const mayBeUnsealed = ({ health }: HostState): boolean =>
  !['stopped', 'sealed', 'uninitialized', 'removed'].includes(health)

function describeRollback(hosts: readonly HostState[]): string {
  if (findSurvivors(hosts).length > 0)
    return `Your data is still on ${listNodes(findSurvivors(hosts))}`
  const unsealed = hosts.filter(mayBeUnsealed)
  const stop = unsealed.length > 0 ? `stop the server on ${listNodes(unsealed)} yourself, and ` : ''
  return `To go back to the data from before the fault instead, ${stop}add --old-data`
}

const ADVICE: Readonly<Partial<Record<HostState['health'], string>>> = {
  stopped: 'Start its unit, and read its log if it stops again',
  sealed: 'Have the key holders unseal it, or check its auto-unseal',
  uninitialized: 'Join it to the cluster, and unseal it',
  removed: 'Replace it with your runbook',
  unresponsive: 'Read its log, and restart it if it hangs',
  failing: 'Read its log, and check that it reaches the other nodes',
}

function advise(hosts: readonly HostState[]): readonly string[] {
  const lines = hosts.flatMap(({ node, health, data, oldData }) => {
    if (data === 'none' && !oldData) {
      return `${node} has no Raft data, and no old data beside its data folder. If that folder was a link or a mount point, restore it. Otherwise replace the node`
    }
    return ADVICE[health] ? `${node} is ${health}. ${ADVICE[health]}` : []
  })
  if (lines.length > 0 || hosts.some(({ health }) => health === 'leader')) return lines
  return [
    `${listNodes(hosts)} are unsealed, and none leads. Read their logs, and check the network between them`,
  ]
}

/** Formats the names of nodes for a message. */
export const listNodes = (hosts: readonly HostState[]): string =>
  hosts.map(({ node }) => node).join(', ')

const perform = (...steps: readonly HealStep[]): HealPlan => ({
  steps: steps.filter(({ hosts }) => hosts.length > 0),
  manual: [],
})

const leaveToPerson = (...manual: readonly string[]): HealPlan => ({ steps: [], manual })
