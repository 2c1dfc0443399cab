/** Runs the steps of a scenario, and records where each of their periods begins. */

import type { Cluster } from '../cluster/cluster.ts'
import { inServingRegion } from '../cluster/serving-region.ts'
import { minutes, seconds } from '../lib/time.ts'
import { pause } from '../lib/until.ts'
import type { EventLog } from '../verdict/record/event-log.ts'
import { coversOutages, isEnforcedIn, isOfLoad, type Period } from '../verdict/record/objectives.ts'
import { isRepairTimed } from './plan/scope-objectives.ts'
import type { Plan } from './record/plan.ts'
import type { Action, Incident, Step } from './scenario/steps.ts'
import type { Session } from './session.ts'
import { getFailoverLimitMs, getFailoverWaitMs, getRecoveryWaitMs } from './timeouts.ts'
import type { Load } from './traffic/load.ts'
import { chooseRates } from './traffic/rates.ts'
import type { Clients } from './traffic/start-clients.ts'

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
  for (const [i, step] of steps.entries()) {
    const number = i + 1
    const hasFaults = step.faults.length > 0
    await session.beginStep(number, step)
    if (step.type === 'incident') await session.startNewInstances()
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
  const { plan, events, load, clients } = run
  events.add({ type: 'period', ...period })
  useRates(run, period)
  const begun = events.clock.now()
  await work?.()
  const objectives = plan.objectives.filter(isOfLoad).filter((each) => isEnforcedIn(each, period))
  if (work === undefined) {
    await load?.measure({ from: begun, atLeastMs: plan.load?.lengthMs ?? 0, objectives })
  } else if (objectives.length > 0 && clients.isServed) {
    // Requests during an outage do not count for the SLO.
    await load?.measure({ from: Math.max(begun, clients.servedSince), atLeastMs: 0, objectives })
  }
}

/** Gives the clients the rates of a period, and records a change. */
export function useRates({ plan, clients, events }: Run, period: Period): void {
  const rates = chooseRates(plan, period)
  if (clients.setRates(rates)) events.add({ type: 'client-rates', ...rates })
}

/** Waits until a fault can be measured: the servers are at rest, and all clients are served. */
async function waitUntilMeasurable({ cluster, clients, session }: Run, step: Step): Promise<void> {
  // Untuned servers that have just started would not notice a short fault.
  const isShort = step.lastsMs !== undefined && cluster.electionSlackMs > 0
  if (isShort || session.objectives.some(({ kind }) => kind === 'recovery')) {
    await cluster.settled(session.signal)
  }
  await clients.waitUntilSteady()
}

async function breakAndRepair(run: Run, step: number, incident: Incident): Promise<void> {
  const { session } = run
  const { injects, lastsMs, repair } = incident
  // An extension of the period would count as a part of a repair that is timed.
  const load = isRepairTimed(incident, step, run.plan) ? undefined : run.load
  await runPeriod({ ...run, load }, { kind: 'fault', step }, async () => {
    await session.beginIncident(injects)
    await leaveFaultsAlone(session, incident)
  })
  if (repair.length > 0) {
    await runPeriod(run, { kind: 'repair', step }, () => runRepair(session, repair))
  } else if (lastsMs !== undefined) await session.heal()
}

/** Keeps the faults past the failover limit, so that no repair or healing can meet that limit. */
async function leaveFaultsAlone(session: Session, { injects, lastsMs, repair }: Incident) {
  if (lastsMs !== undefined) {
    // The cause of a slow failover can be seen only while it lasts.
    const limitMs = Math.min(getFailoverLimitMs(session) || lastsMs, lastsMs)
    const diagnosed = pause(limitMs, session.signal).then(() => session.diagnose())
    await Promise.all([session.wait(`${lastsMs}ms`, 'the fault stays active'), diagnosed])
  }
  if (lastsMs !== undefined || repair.length > 0) {
    if (getFailoverWaitMs(session) > (lastsMs ?? 0)) await session.leaveAlone(0)
  } else if (injects.some(({ kind }) => kind.heal !== undefined)) {
    // Without this wait, it would be unknown whether the cluster has recovered by itself.
    await session.leaveAlone(minutes(1))
  }
}

async function runRepair(session: Session, repair: readonly Action[]): Promise<void> {
  for (const action of repair) await session.act(action)
}

async function endIncident(run: Run): Promise<void> {
  const { session, signal } = run
  await session.checkRepairs(signal)
  await session.checkPostconditions()
  await session.heal({ signal })
  await waitUntilRecovered(run, true)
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
