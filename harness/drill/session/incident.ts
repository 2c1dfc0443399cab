/**
 * The order of an incident:
 *
 * 1. Steady: the clients and the probe succeed.
 * 2. Inject the faults.
 * 3. Witness: each fault is seen to be active. `injectFaults` in `../faults/fault.ts` waits for that.
 * 4. Repair: at once, or after `lasts` and after the time that a failover may take.
 * 5. Check what the repair has achieved.
 * 6. Heal what is left. A healing would pass each check, so it comes after the checks.
 * 7. Hold: all nodes are back, and the clients and the probe succeed for the hold time.
 *
 * This file only acts and records. The judges decide from the record what the run has proven.
 */

import { inServingRegion } from '../../cluster/serving-region.ts'
import { formatMs, minutes, seconds } from '../../lib/time.ts'
import { pause, type Wait, WaitTimeoutError } from '../../lib/until.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { hasEnforcedRto } from '../../verdict/record/objectives.ts'
import { describeOverload } from '../load/load.decide.ts'
import { isRepairTimed } from '../plan/scope-objectives.ts'
import { isFunctionFault } from '../record/effects.ts'
import type { Action, Incident, Step } from '../scenario/steps.ts'
import { Redactor } from '../secrets/redactor.ts'
import { Prober } from '../traffic/prober.ts'
import { Unsteady } from '../traffic/start-clients.ts'
import { listCurrentObjectives } from './context.ts'
import { callProbe, runCode } from './drill-api.ts'
import { injectFunction } from './function-fault.ts'
import { mayPromote, mustRecoverBeforeHealing, needsSettledServers } from './incident.decide.ts'
import { IncidentProbe } from './incident-probe.ts'
import { type Run, runPeriod } from './periods.ts'
import { recordRaftTiming } from './raft-timing.ts'
import { runAction, type Session } from './session.ts'
import { hasStoppedProcedure } from './stopped-procedure.ts'
import {
  getFailoverLimitMs,
  getFailoverWaitMs,
  getRecoveryWaitMs,
  getRemainingMs,
} from './timeouts.ts'
import { waitFixedTime, waitForService } from './waits.ts'

/**
 * Runs an incident from its steady state to the end of its hold time.
 * @param step the number of the incident among the scenario's steps, from 1
 * @throws the first error; the tasks of `run-scenario.ts` then check and heal the faults
 */
export async function runIncident(run: Run, incident: Incident, step: number): Promise<void> {
  const { session } = run

  // 1. Steady
  await beginIncident(run, incident, step)

  // 2. Inject, and 3. Witness
  // With a load, a period lasts until its SLO has enough requests. That would delay a timed repair.
  const load = isRepairTimed(incident, step, run.plan) ? undefined : run.load
  await runPeriod({ ...run, load }, { kind: 'fault', step }, () =>
    session.overhead.exclude(async () => {
      await injectAndWitness(run, incident)
      await leaveFaultsAlone(session, incident)
    }),
  )

  // 4. Repair. Without a repair, a fault that has a duration ends here.
  if (incident.repair.length > 0) {
    await runPeriod(run, { kind: 'repair', step }, () =>
      session.overhead.exclude(() => repair(session, incident)),
    )
  } else if (incident.lastsMs !== undefined) {
    await session.faults.heal()
  }

  await endIncident(run, step)
}

/**
 * Injects the fault of an incident, and only watches its probe. It returns as soon as the probe has
 * passed for the hold time, or still fails `withinMs` after the fault. The cluster stays damaged.
 */
export async function runWithoutRepair(
  run: Run,
  incident: Incident,
  step: number,
  withinMs: number,
): Promise<void> {
  const { plan, session, events } = run
  await beginIncident(run, incident, step)
  await runPeriod(run, { kind: 'fault', step }, () => injectAndWitness(run, incident))
  const now = events.clock.now()
  const { issued = now } = ofType(events.all, 'fault').findLast(isFunctionFault) ?? {}
  await session.current.probe?.prober.waitUntilPassing(issued, plan.holdMs, issued + withinMs - now)
  await stopProbe(session)
  await runPeriod(run, { kind: 'after', step })
  // The function may also have changed something outside of the cluster, which may be down now.
  if (incident.undo !== undefined) await runCode(session.drill, incident.undo).catch(() => {})
}

async function beginIncident(run: Run, incident: Incident, step: number): Promise<void> {
  await run.session.faults.startNewApplications()
  await startProbe(run.session, incident, step)
  await waitUntilMeasurable(run, incident, step)
}

/** Runs a step whose code injects and repairs faults. The step ends as an incident does. */
export async function runStepWithFaults(run: Run, action: Action, step: number): Promise<void> {
  await waitUntilMeasurable(run, action, step)
  await runPeriod(run, { kind: 'step', step }, () => runAction(run.session, action))
  await endIncident(run, step)
}

async function endIncident(run: Run, step: number): Promise<void> {
  // Unlike `session.signal`, the run's signal lets the checks and the healing finish after the
  // deadline, and after a missed postcondition.
  const { session, events, signal } = run
  const { faults, checks, current } = session
  const { probe } = current
  await runPeriod(run, { kind: 'hold', step }, async () => {
    // 5. Check
    const repairedAt = events.clock.now()
    const mustRecover = mustRecoverBeforeHealing(faults.state)
    // The checks may wait for the nodes for more than a minute.
    if (mustRecover) probe?.expectRecovery(repairedAt)
    current.quietSince = checks.willDisrupt ? undefined : repairedAt
    await faults.checkRepairs(signal, { isIncidentEnd: true })
    await checks.settle()
    // The checks have waited for the nodes, and a node that returns may disturb the clients.
    current.quietSince = events.clock.now()
    if (mustRecover) await probe?.requireRecovery(repairedAt)
    if (faults.state.hadRepair) await checks.sideEffects?.reportUnrestored()

    // 6. Heal
    await faults.heal({ signal, isIncidentEnd: true })

    // 7. Hold. If nothing was healed, the hold time has begun while the probe was awaited.
    current.quietSince ??= events.clock.now()
    await waitUntilRecovered(run)
    await probe?.requireRecovery(current.quietSince)
    await stopProbe(session)
    await checks.sideEffects?.reportUnrestored()
    session.losses?.afterRepair()
    faults.forget()
  })
  await runPeriod(run, { kind: 'after', step })
}

/** Starts the probe of an incident, if it has one, and waits until the probe passes steadily. */
async function startProbe(session: Session, incident: Incident, step: number): Promise<void> {
  const { cluster, events, signal, current } = session
  const code = incident.probe
  if (code === undefined) return
  // A probe, and the steps that prepare it, leave data that a later scenario does not expect.
  cluster.isReusable = false
  const prober = new Prober({
    probe: (timeout) => callProbe(session, code, timeout),
    redact: (text) => new Redactor(cluster.secrets).redact(text),
    step,
    events,
    signal,
  })
  current.probe = new IncidentProbe(prober, incident, step, session)
  await current.probe.waitUntilSteady()
}

/** Stops the probe, if one runs, and waits for its last call. */
export async function stopProbe({ current }: Session): Promise<void> {
  await current.probe?.prober.stop()
  current.probe = undefined
}

/** Waits until a fault can be measured: the servers are at rest, and all clients are served. */
async function waitUntilMeasurable(run: Run, step: Step, number: number): Promise<void> {
  const { plan, cluster, clients, session, load, events } = run
  const findObstacle = session.obstacles.ofAllNodes()
  const timing = { isUntuned: cluster.electionSlackMs > 0, isQuick: plan.quick ?? false }
  if (needsSettledServers(step, listCurrentObjectives(session), timing)) {
    await cluster.settled({ signal: session.signal, findObstacle, mayPromote: mayPromote(step) })
  }
  await recordRaftTiming(cluster, events, number)
  await clients.waitUntilSteady(findObstacle).catch((error) => {
    const isUntouched = events.all.every(({ type }) => type !== 'fault' && type !== 'step')
    if (!(load?.hasTimeouts && isUntouched && error instanceof WaitTimeoutError)) throw error
    throw new Unsteady(describeOverload(`requests kept timing out for ${formatMs(error.waitedMs)}`))
  })
  session.obstacles.markSteady()
}

/**
 * Code may inject a fault at any time, but an incident begins only in a steady cluster.
 * @throws {Unsteady} instead of the injection, if a request has just failed
 */
function injectAndWitness({ session, clients }: Run, incident: Incident): Promise<void> {
  const lastCheck = () => {
    clients.requireSteady()
    session.current.probe?.requireSteady()
    session.current.probe?.prober.beginFault()
  }
  if (incident.inject !== undefined) return injectFunction(session, incident, lastCheck)
  return session.faults.inject(incident.injects, { lastCheck })
}

/** Keeps the faults past the failover limit, so that no repair or healing can meet that limit. */
async function leaveFaultsAlone(session: Session, incident: Incident): Promise<void> {
  const { injects, undo, lastsMs, repair } = incident
  const objectives = listCurrentObjectives(session)
  const failoverWaitMs = getFailoverWaitMs(objectives)
  if (lastsMs !== undefined) {
    // The cause of a slow failover can be seen only while it lasts.
    const limitMs = Math.min(getFailoverLimitMs(objectives) || lastsMs, lastsMs)
    const diagnosed = pause(limitMs, session.signal).then(() => diagnose(session))
    await Promise.all([waitFixedTime(session, `${lastsMs}ms`, 'the fault stays active'), diagnosed])
  }
  if (lastsMs !== undefined || repair.length > 0) {
    if (failoverWaitMs > (lastsMs ?? 0)) await waitForFailover(session, failoverWaitMs)
  } else if (undo !== undefined || injects.some(({ kind }) => kind.heal !== undefined)) {
    // Without this wait, it would be unknown whether the cluster has recovered by itself.
    await Promise.all([
      waitForSelfRecovery(session, Math.max(minutes(1), failoverWaitMs)),
      session.current.probe?.waitForRecovery(session.events.clock.now()),
    ])
  }
}

/** Waits for the clients, and also for the probe if the failover limit judges the probe. */
async function waitForFailover(session: Session, withinMs: number): Promise<void> {
  const { plan, events, current } = session
  const probe = hasEnforcedRto(plan.objectives, current.step ?? 0) ? undefined : current.probe
  await Promise.all([
    waitForSelfRecovery(session, withinMs),
    probe?.prober.waitUntilPassing(events.clock.now(), plan.holdMs, withinMs),
  ])
}

/** Waits for the cluster to recover by itself, and records a diagnosis if it does not. */
async function waitForSelfRecovery(session: Session, withinMs: number): Promise<void> {
  const { events } = session
  events.add({ type: 'note', text: 'waiting for the cluster to recover by itself' })
  const from = events.clock.now()
  await waitForService(session, withinMs).catch(async () => {
    events.add({ type: 'wait', from, to: events.clock.now() })
    await diagnose(session)
  })
}

/**
 * Records why clients may not be served now, where the cluster can tell. A verdict quotes it only
 * for an outage that missed its limit.
 */
async function diagnose({ cluster, events }: Session): Promise<void> {
  const text = await cluster.diagnoseOutage()
  if (text !== undefined) events.add({ type: 'diagnosis', text })
}

async function repair(session: Session, incident: Incident): Promise<void> {
  const faults = session.faults.active
  // A later part of the repair may start a server for which an earlier postcondition waits.
  await session.obstacles.during('steps', async () => {
    for (const action of incident.repair) await runAction(session, action)
  })
  session.faults.endRepair(faults)
}

/**
 * Waits until clients were served for the hold time, and all nodes are back. Clients still run
 * meanwhile, because a node that catches up may disturb them.
 * @param isCleanUp whether a step has failed, which shortens the waits
 * @throws {WaitTimeoutError}
 */
export async function waitUntilRecovered(run: Run, isCleanUp = false): Promise<void> {
  const { plan, cluster, session, events, signal } = run
  const { obstacles } = session
  // A node that stays down fails the run, so only the clean-up still waits for the clients.
  const findObstacle =
    isCleanUp || cluster.can.regions ? obstacles.ofService() : obstacles.ofAllNodes()
  await waitForHoldTime(run, session.current.quietSince, { isCleanUp, findObstacle })
  // The outage has ended, so unsealing does not shorten the recovery time.
  await session.faults.unsealRestartedNodes(signal)
  const limit = limitWaitForNodes(run)
  await inServingRegion(cluster, (serving) =>
    serving.waitUntilHealthy({ signal, findObstacle: obstacles.ofAllNodes(serving), ...limit }),
  )
  // Wait for pending requests too, because they may show an outage that has just begun.
  await waitForHoldTime(run, events.clock.now() - plan.holdMs, { isCleanUp, findObstacle })
}

/** Shortens the wait for the nodes in a run that has failed, and whose clients are served. */
function limitWaitForNodes({ cluster, session, events }: Run): Partial<Wait> {
  // A missed postcondition has already waited for them.
  if (session.checks.failed.aborted) return { withinMs: seconds(10) }
  // No election is due, and autopilot promotes a node that has joined within two of its ticks.
  return hasStoppedProcedure(events.all) ? { withinMs: seconds(30) + cluster.loadMs } : {}
}

/**
 * Waits until clients were served for the hold time, counted from `sinceMs` at the earliest.
 * @throws {WaitTimeoutError}
 */
export function waitForHoldTime(
  run: Run,
  sinceMs: number = run.events.clock.now(),
  { isCleanUp = false, findObstacle = run.session.obstacles.ofService() } = {},
) {
  const { plan, cluster, clients, session, events } = run
  const recoveryWaitMs = getRecoveryWaitMs(listCurrentObjectives(session))
  // After a failed step, wait only for an election, which has had the time since the last action.
  const waitMs = isCleanUp
    ? getRemainingMs(seconds(10) + cluster.electionSlackMs, events.clock.now() - sinceMs)
    : Math.max(minutes(1), recoveryWaitMs) + cluster.electionSlackMs
  const withinMs = plan.holdMs + waitMs
  return clients.waitUntilServed(sinceMs, plan.holdMs, { withinMs, findObstacle })
}
