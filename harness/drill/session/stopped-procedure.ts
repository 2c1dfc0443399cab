/** What a drill does after a procedure has stopped: it ends early, and says how to try again. */

import type { Cluster } from '../../cluster/cluster.ts'
import type { Health } from '../../cluster/vault/health.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event, EventOf } from '../../verdict/record/record.ts'
import { recordUnseenRestores } from '../checks/unseen-restores.ts'
import type { Fault } from '../faults/fault.ts'
import { isFunctionFault } from '../record/effects.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { listRepairSteps } from '../scenario/steps.ts'

export type NodeAfterStop = {
  /** Unset if the node does not respond. */
  readonly health: Health | undefined
  /** The node has kept its disk, or a snapshot was restored since the loss. */
  readonly mayHaveData: boolean
  /** The server runs, or the platform will start it. */
  readonly isRunning: boolean
  /** The server has started since the fault, perhaps with other peers. */
  readonly hasRestarted: boolean
}

/**
 * Decides whether a cluster could still serve its data without a further step.
 * @param needsKeyHolders whether a sealed node stays sealed
 */
export function couldServe(nodes: readonly NodeAfterStop[], needsKeyHolders: boolean): boolean {
  const candidates = nodes
    .filter(({ mayHaveData, isRunning }) => mayHaveData && isRunning)
    .filter(({ health }) => health !== 'uninitialized' && !(needsKeyHolders && health === 'sealed'))
  return (
    candidates.length > nodes.length / 2 ||
    candidates.some(({ health, hasRestarted }) => health === 'leader' || hasRestarted)
  )
}

/** Whether a procedure has failed the run by stopping. */
export const hasStoppedProcedure = (events: readonly Event[]): boolean =>
  ofType(events, 'error')[0]?.kind === 'step-failed'

/**
 * Whether a stopped procedure has failed the run, and has left no server that could be read back.
 */
export async function isLeftBroken(cluster: Cluster, log: EventLog): Promise<boolean> {
  const events = log.all
  // The nodes of a second region may serve in place of these.
  if (!hasStoppedProcedure(events) || cluster.can.regions) return false
  // No stub sees a restore inside a pod, or by a library.
  await recordUnseenRestores(cluster, log, await cluster.logs())
  const periods = ofType(events, 'period')
  const stepBegun = periods.find(({ step }) => step === periods.at(-1)?.step)?.at ?? 0
  const restoredAt = Math.max(0, ...ofType(events, 'restore').map(({ from }) => from))
  const emptied = ofType(events, 'fault')
    .filter(({ at, affects }) => at > Math.max(stepBegun, restoredAt) && affects.includes('disks'))
    .flatMap(({ nodes }) => nodes)
  const faultUtc = cluster.now() - log.clock.now() + stepBegun
  // A host that is gone would cost the timeout of its health check.
  if (cluster.nodes.every((node) => emptied.includes(node))) return true
  const healths = await cluster.healths()
  const nodes = cluster.nodes.map(async (node) => {
    const state = await cluster.server(node).state()
    return {
      health: healths.get(node),
      mayHaveData: !emptied.includes(node),
      isRunning: state?.running || cluster.restartsServers,
      hasRestarted: Date.parse(state?.startedAt ?? '') > faultUtc,
    }
  })
  return !couldServe(await Promise.all(nodes), cluster.setup.seal === 'shamir')
}

export type SandboxCommand = EventOf<'replay'>['commands'][number]

/** Returns the command that injects a fault into the sandbox of `up`. */
export function toInjectCommand({ kind, selector, settings }: Fault): SandboxCommand {
  const changed = Object.entries(settings).filter(
    ([name, value]) => value !== kind.settings?.[name]?.default,
  )
  return { name: 'inject', args: [kind.name, selector, ...toSetOptions(changed)] }
}

/** Returns the command that runs a procedure in the sandbox of `up`. */
export const toRunbookCommand = (procedure: string, values: object): SandboxCommand => ({
  name: 'runbook run',
  args: [procedure, ...toSetOptions(Object.entries(values))],
})

const toSetOptions = (pairs: readonly [string, unknown][]): readonly string[] =>
  pairs.flatMap(([name, value]) => ['--set', `${name}=${value}`])

/** Whether the first `count` steps need what `up` and `inject` lack: code, or their own cluster. */
export function needsScenario({ cluster = {}, steps }: Scenario, count: number): boolean {
  const begun = steps.slice(0, count).flatMap((step) => [step, ...listRepairSteps(step)])
  return (
    Object.keys(cluster).length > 0 ||
    begun.some(
      (step) =>
        step.type === 'code' ||
        (step.type === 'incident' && step.injects.some(({ kind }) => isFunctionFault(kind))),
    )
  )
}
