import type { Cluster } from '../../../cluster/cluster.ts'
import type { NeededNodes } from '../../../cluster/stopped-servers.ts'
import { isBug } from '../../../lib/error-message.ts'
import { seconds } from '../../../lib/time.ts'
import { describeLastSeen, type FindObstacle, until } from '../../../lib/until.ts'
import type { Procedure } from '../../../runbook/procedure.ts'
import type { Values } from '../../../runbook/substitutions.ts'
import type { EventLog } from '../../../verdict/record/event-log.ts'
import { type Check, Unchecked } from '../check.ts'

/** A fact about the cluster or its account. It never depends on the commands of a procedure. */
export type Condition = {
  /** Reports, negative controls and requirements refer to this ID, so it must not change. */
  readonly id: string
  /** A statement: `the barrier key is new`. */
  readonly title: string
  /**
   * The check restarts a node or takes seconds. After a repair, it is therefore deferred until the
   * next fault, the healing or the end of the scenario.
   */
  readonly isDisruptive?: true
} & ({ readonly prepare: Prepare } | { readonly observe: ObserveCluster })

/**
 * Called before the procedure's first step. May read the cluster only through {@link takeSample}.
 * @returns `undefined` if the condition does not apply to this cluster
 */
type Prepare = (context: ProcedureRun) => Promise<Observe | undefined> | Observe | undefined

/** Checks a condition that does not depend on the state before the procedure. */
type ObserveCluster = (context: ProcedureRun, signal: AbortSignal) => Promise<string>

/** Checks a condition after the last step. The pass/fail logic is in `NAME.decide.ts`. */
type Observe = Check['observe']

export type ProcedureRun = {
  readonly cluster: Cluster
  readonly events: EventLog
  readonly procedure: string
  readonly values: Values
  readonly origin: Procedure['origin']
  /** A fault was injected, and is not known to be gone. Clients may have no service. */
  readonly isRepair: boolean
  /** Whether a node is isolated by a fault that no procedure can repair, such as a partition. */
  readonly mayBeUnreachable: (node: string) => boolean
  /** The names of the requests that probes send while the procedure runs. */
  readonly probeRequests?: ReadonlySet<string> | undefined
  /** Aborts when the procedure has ended, for whatever reason. */
  readonly ended: AbortSignal
  /** Runs the procedure once more, unattended and unchecked. @throws {StepFailed} */
  readonly runAgain: () => Promise<void>
  /** Ends a wait for these nodes if they stay down. Unset where a person may start them. */
  readonly watchNodes?: (needed: NeededNodes, region: Cluster) => FindObstacle
}

export type PreparedCheck = { readonly check: Check; readonly isDisruptive: boolean }

/** Reads the state before a procedure, and returns a check for each condition that applies. */
export async function prepareChecks(
  context: ProcedureRun,
  conditions: readonly Condition[],
): Promise<readonly PreparedCheck[]> {
  const { procedure } = context
  const all = conditions.map(async (condition): Promise<PreparedCheck[]> => {
    const { id, title, isDisruptive = false } = condition
    const observe = await prepareCondition(condition, context)
    if (observe === undefined) return []
    return [{ check: { kind: 'postcondition', procedure, id, title, observe }, isDisruptive }]
  })
  return (await Promise.all(all)).flat()
}

/** Reads the initial state that a condition needs, and returns the function that checks it. */
export function prepareCondition(condition: Condition, context: ProcedureRun): ReturnType<Prepare> {
  if ('prepare' in condition) return condition.prepare(context)
  return (signal) => condition.observe(context, signal)
}

/**
 * Reads the state before a procedure. For a repair, it reads once and in the background, so as not
 * to delay the recovery. The procedure runs even if the read fails.
 * @returns a getter for the sample, which throws {@link Unchecked} if the read failed
 */
export async function takeSample<T>(
  { isRepair, cluster }: ProcedureRun,
  read: () => Promise<T>,
): Promise<() => Promise<T>> {
  const wait = { withinMs: isRepair ? 0 : seconds(20) + cluster.electionSlackMs, everyMs: 250 }
  const sample = until('there is a sample', read, wait).catch((cause) => {
    if (isBug(cause)) throw cause
    const why = describeLastSeen(cause)
    throw new Unchecked(`the state before the procedure could not be read: ${why}`, { cause })
  })
  const ended = sample.catch(() => {}) // thrown by the check
  if (!isRepair) await ended
  return () => sample
}
