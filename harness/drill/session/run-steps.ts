/** Runs the steps of a scenario, and records where each of their periods begins. */

import type { Cluster } from '../../cluster/cluster.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { formatMs, minutes, seconds } from '../../lib/time.ts'
import { pause, WaitTimeoutError } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import {
  coversOutages,
  isEnforcedIn,
  isOfLoad,
  type Period,
} from '../../verdict/record/objectives.ts'
import { isFunctionFault } from '../faults/function.ts'
import { describeOverload } from '../load/load.decide.ts'
import type { Load } from '../load/load.ts'
import { isRepairTimed } from '../plan/scope-objectives.ts'
import type { Plan } from '../record/plan.ts'
import type { Incident, Step } from '../scenario/steps.ts'
import { chooseRates } from '../traffic/rates.ts'
import { type Clients, Unsteady } from '../traffic/start-clients.ts'
import type { Session } from './session.ts'
import { getFailoverLimitMs, getFailoverWaitMs, getRecoveryWaitMs } from './timeouts.ts'

type Run = {
  readonly plan: Plan
  readonly cluster: Cluster
  readonly session: Session
  readonly clients: Clients
  readonly events: EventLog
  /** Aborts when the run is stopped. */
  readonly signal: AbortSignal
  readonly load?: Load | undefined
}

/** Measures the baseline of a load, and runs each step. @throws the first error of a step */
export async function runSteps(steps: readonly Step[], run: Run): Promise<void> {
  const { session } = run
  await runPeriod(run, { kind: 'baseline', step: 0 })
  await run.load?.checkBaseline()
  for (const [i, step] of steps.entries()) {
    const number = i + 1
    const hasFaults = step.faults.length > 0
    await session.beginStep(number, step)
    if (step.type === 'incident') {
      await session.startNewInstances()
      await session.startProbe(step, number)
    }
    if (hasFaults) await waitUntilMeasurable(run, step)
    if (step.type === 'incident') await breakAndRepair(run, number, step)
    else await runPeriod(run, { kind: 'step', step: number }, () => session.act(step))
    if (hasFaults) {
      await runPeriod(run, { kind: 'hold', step: number }, () => endIncident(run))
      await runPeriod(run, { kind: 'after', step: number })
    } else if (session.objectives.some((each) => each.step && coversOutages(each, number))) {
      // A planned outage, such as a step-down, can begin just after its command has returned.
      await waitUntilServed(run, run.events.clock.now(), true)
    }
  }
}

/** Records a period, and extends it until k6 has sent enough requests for its SLO. */
async function runPeriod(run: Run, period: Period, work?: () => Promise<unknown>): Promise<void> {
  const { plan, events, load } = run
  events.add({ type: 'period', ...period })
  useRates(run, period)
  const begun = events.clock.now()
  await work?.()
  const objectives = plan.objectives.filter(isOfLoad).filter((each) => isEnforcedIn(each, period))
  if (work === undefined) {
    if (period.kind === 'baseline') await load?.checkWarmUp()
    await load?.measure({ from: begun, atLeastMs: plan.load?.lengthMs ?? 0, objectives })
  } else if (objectives.length > 0) {
    // Requests during an outage do not count for the SLO.
    const since = findServedSince(run, period)
    if (since === undefined) return
    await load?.measure({ from: Math.max(begun, since), atLeastMs: 0, objectives })
  }
}

/** Returns since when Vault serves, if it does. Only its probe sees the outage that a function causes. */
function findServedSince({ plan, clients, session }: Run, { step }: Period): number | undefined {
  const isFunction = isFunctionFault(plan.steps[step - 1] ?? { affects: [] })
  const passingSince = isFunction ? session.probe?.prober.passingSince : 0
  if (!clients.isServed || passingSince === undefined) return undefined
  return Math.max(clients.servedSince, passingSince)
}

/** Gives the clients the rates of a period, and records a change. */
export function useRates({ plan, clients, events }: Run, period: Period): void {
  const rates = chooseRates(plan, period)
  if (clients.setRates(rates)) events.add({ type: 'client-rates', ...rates })
}

/** Waits until a fault can be measured: the servers are at rest, and all clients are served. */
async function waitUntilMeasurable(run: Run, step: Step): Promise<void> {
  const { cluster, clients, session, load, events } = run
  // Untuned servers that have just started would not notice a short fault.
  const isShort = step.lastsMs !== undefined && cluster.electionSlackMs > 0
  if (isShort || session.objectives.some(({ kind }) => kind === 'recovery')) {
    await cluster.settled(session.signal)
  }
  await clients.waitUntilSteady().catch((error) => {
    const isUntouched = events.all.every(({ type }) => type !== 'fault' && type !== 'step')
    if (!(load?.hasTimeouts && isUntouched && error instanceof WaitTimeoutError)) throw error
    throw new Unsteady(describeOverload(`requests kept timing out for ${formatMs(error.waitedMs)}`))
  })
}

async function breakAndRepair(run: Run, step: number, incident: Incident): Promise<void> {
  const { session } = run
  const { lastsMs, repair } = incident
  // An extension of the period would count as a part of a repair that is timed.
  const load = isRepairTimed(incident, step, run.plan) ? undefined : run.load
  await runPeriod({ ...run, load }, { kind: 'fault', step }, async () => {
    await session.beginIncident(incident)
    await leaveFaultsAlone(run, incident)
  })
  if (repair.length > 0) {
    await runPeriod(run, { kind: 'repair', step }, () => session.repair(repair))
  } else if (lastsMs !== undefined) await session.heal()
}

/** Keeps the faults past the failover limit, so that no repair or healing can meet that limit. */
async function leaveFaultsAlone(
  { session, events }: Run,
  { injects, undo, lastsMs, repair }: Incident,
) {
  if (lastsMs !== undefined) {
    // The cause of a slow failover can be seen only while it lasts.
    const limitMs = Math.min(getFailoverLimitMs(session) || lastsMs, lastsMs)
    const diagnosed = pause(limitMs, session.signal).then(() => session.diagnose())
    await Promise.all([session.wait(`${lastsMs}ms`, 'the fault stays active'), diagnosed])
  }
  if (lastsMs !== undefined || repair.length > 0) {
    if (getFailoverWaitMs(session) > (lastsMs ?? 0)) await session.leaveAlone(0)
  } else if (undo !== undefined || injects.some(({ kind }) => kind.heal !== undefined)) {
    // Without this wait, it would be unknown whether the cluster has recovered by itself.
    await Promise.all([
      session.leaveAlone(minutes(1)),
      session.probe?.waitForRecovery(events.clock.now()),
    ])
  }
}

async function endIncident(run: Run): Promise<void> {
  const { session, events, signal } = run
  await session.concludeRepair(signal)
  const healedAt = events.clock.now()
  await waitUntilRecovered(run, true)
  await session.probe?.requireRecovery(healedAt)
  await session.stopProbe()
  session.forgetFaults()
}

/**
 * Waits until clients were served for the hold time, and all nodes are back. Clients still run
 * meanwhile, because a node that catches up may disturb them.
 * @param isRepaired false if a step has failed, which shortens the waits
 * @throws {WaitTimeoutError}
 */
export async function waitUntilRecovered(run: Run, isRepaired: boolean): Promise<void> {
  const { plan, cluster, session, events, signal } = run
  await waitUntilServed(run, events.clock.now(), isRepaired)
  // The outage has ended, so unsealing does not shorten the recovery time.
  await session.unsealRestartedNodes(signal)
  // A missed postcondition has already waited for the nodes, and has failed the run.
  const limit = session.hasMissedPostcondition && { withinMs: seconds(10) }
  await inServingRegion(cluster, (serving) => serving.waitUntilHealthy({ signal, ...limit }))
  // Wait for pending requests too, because they may show an outage that has just begun.
  await waitUntilServed(run, events.clock.now() - plan.holdMs, isRepaired)
}

function waitUntilServed({ plan, session, clients }: Run, sinceMs: number, isRepaired: boolean) {
  // If the repair has failed, wait only long enough for an election.
  const waitMs = isRepaired ? Math.max(minutes(1), getRecoveryWaitMs(session)) : seconds(10)
  const withinMs = plan.holdMs + waitMs + session.cluster.electionSlackMs
  return clients.waitUntilServed(sinceMs, plan.holdMs, withinMs)
}
