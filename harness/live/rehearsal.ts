import type { Cluster } from '../cluster/cluster.ts'
import type { Fault } from '../drill/faults/fault.ts'
import type { Job } from '../drill/run.ts'
import { say } from '../lib/say.ts'
import { Clock, minutes } from '../lib/time.ts'
import { describeLastSeen, isBug, until } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { Operator, type ProcedureOptions } from '../runbook/operator.ts'
import type { Event, EventBody } from '../verdict/record/record.ts'
import { mayCostQuorum } from './consent.ts'
import type { PreflightResult } from './preflight.ts'
import { enter } from './session.ts'

/** A trial restart of one standby. `procedure` starts the node if it must be unsealed. */
export type Rehearsal = { readonly procedure?: 'start-nodes' }

const END_THE_SERVER = ['kill', 'stop', 'host-destroyed']

/**
 * Decides how a drill proves that a node can start again. A running server needs neither its seal nor
 * its configuration file, so its health does not show that.
 * @param procedures the names of the user's own procedures
 * @returns `undefined` if the faults need no such proof
 * @throws {WrongInput} if the proof is needed, but impossible on this cluster
 */
export function planRehearsal(
  faults: readonly Fault[],
  { nodes, seal }: { readonly nodes: number; readonly seal: string },
  procedures: readonly string[],
): Rehearsal | undefined {
  if (!mayCostQuorum(faults, nodes)) return undefined
  const rule = 'before a fault that costs the quorum, the drill restarts one standby as a rehearsal'
  if (nodes === 1) {
    if (!faults.some(({ kind }) => END_THE_SERVER.includes(kind.name))) return undefined
    throw new WrongInput(
      `${rule}, but this cluster has no standby. Stop the server yourself, and measure that with "vault-drill watch"`,
    )
  }
  if (seal !== 'shamir') return {}
  if (procedures.includes('start-nodes')) return { procedure: 'start-nodes' }
  throw new WrongInput(
    `${rule}, but the drill cannot unseal a node. Add your unseal procedure to runbook.procedures, as "start-nodes: FILE.md"`,
  )
}

export type RehearsalOptions = {
  readonly signal: AbortSignal
  /** Creates the prompt of an attended run. The prompt ends when the drill stops. */
  readonly askWho?: (signal: AbortSignal) => ProcedureOptions['askWho']
  readonly onEvent: (event: Event) => void
}

/**
 * Restarts one standby under the guards and stop conditions of a drill, and returns its name.
 * @throws {WrongInput} unless all nodes are healthy voters afterwards
 */
export async function rehearse(
  { procedure }: Rehearsal,
  cleared: PreflightResult,
  { plan, runbook }: Job,
  { signal: interrupt, askWho, onEvent }: RehearsalOptions,
): Promise<string> {
  const cluster = await enter(cleared, plan, ['stop'], interrupt)
  const { signal, noFurtherFault } = cluster.stop
  const clock = new Clock()
  const events = { clock, add: (body: EventBody) => onEvent({ at: clock.now(), ...body }) }
  let node = 'a standby'
  try {
    await cluster.checkBeforeFault()
    node = (await cluster.standbys())[0] as string
    say(`rehearsal: restarting the standby ${node}`)
    cluster.touched.add(node)
    await cluster.need('process').stop(node)
    if (procedure === undefined) await cluster.server(node).start()
    else {
      const operator = new Operator(cluster.createProcedureHost(events), events)
      signal.addEventListener('abort', () => void operator.close())
      await operator.run(procedure, { runbook, site: plan.site, askWho: askWho?.(signal) })
    }
    await waitUntilStarted(cluster, node, noFurtherFault)
    await cluster.resetStartLimit(node)
    noFurtherFault.throwIfAborted()
    return node
  } catch (cause) {
    if (isBug(cause)) throw cause
    throw new WrongInput(
      `the rehearsal has not shown that ${node} can start again, so no fault was injected: ${describeLastSeen(cause)}\nThe other nodes were not touched. Check the server log and the seal of ${node}, and restart no other node until it serves`,
      { cause },
    )
  } finally {
    await cluster.leave(events)
    cluster.close()
  }
}

/** Waits until all nodes are healthy voters. A server that exits ends the wait early. */
async function waitUntilStarted(
  cluster: Cluster,
  node: string,
  signal: AbortSignal,
): Promise<void> {
  const probe = async () => {
    const state = await cluster.server(node).state()
    if (!state?.running && state?.exitCode) return state.exitCode
    await cluster.waitUntilHealthy({ withinMs: 0 })
    return 0
  }
  const wait = { withinMs: minutes(3), everyMs: 500, signal }
  const exitCode = await until(`${node} serves`, probe, wait)
  if (exitCode !== 0) throw new Error(`the server has exited with code ${exitCode}`)
}
