/** What the probes of a run have seen. */

import { formatMs } from '../../lib/time.ts'
import {
  findOutages,
  findPauses,
  hasFailedCalls,
  type SeenOutage,
} from '../../verdict/availability/outages.ts'
import { measureRecovery, type Recovery } from '../../verdict/availability/recovery.ts'
import type { Call, Schedule, Series } from '../../verdict/availability/series.ts'
import { type Caveat, describeCaveat } from '../../verdict/caveats.ts'
import type { Doubt } from '../../verdict/judge/doubts.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { coversOutages, hasEnforcedRto } from '../../verdict/record/objectives.ts'
import type { EventOf, Span } from '../../verdict/record/record.ts'
import type { FaultOnTimeline, ObjectiveResult, Timeline } from '../../verdict/record/verdict.ts'
import { isFunctionFault } from '../record/effects.ts'
import { type DrillRecord, nameSteps } from '../record/plan.ts'
import { findRecoveries, type Recoveries } from './recoveries.ts'

export const PROBE_EVERY_MS = 250
export const PROBE_SCHEDULE: Schedule = { findIntervalMs: () => PROBE_EVERY_MS, isSequential: true }

/** The probe of one incident, from its first call to its last. */
export type ProbeHistory = Span &
  Recoveries & {
    readonly step: number
    /** The outages since the fault, without holes. */
    readonly outages: readonly SeenOutage[]
    readonly pauses: readonly Span[]
    /** From the fault to the end of the last failure. Unset if no call after the fault has failed. */
    readonly recovery: Recovery | undefined
    /** The probe had failed, and then passed for the hold time, before the repair began. */
    readonly hasRecoveredByItself: boolean
    readonly lastError: string | undefined
    /** The run has waited for the probe in vain. */
    readonly hasTimedOut: boolean
  }

/** Derives the history of each probe whose fault was injected. */
export function findProbes(
  { plan, events }: DrillRecord,
  timeline: Timeline,
): readonly ProbeHistory[] {
  const { periods, faults } = timeline
  const { holdMs } = plan
  return [...Map.groupBy(ofType(events, 'probe'), ({ step }) => step)].flatMap(([step, all]) => {
    const begun = periods.find((period) => period.step === step)?.from ?? Infinity
    const fault = faults.find(({ issued }) => issued >= begun)
    const [first, last] = [all[0], all.at(-1)]
    if (fault === undefined || first === undefined || last === undefined) return []
    const series = toSeries(all, fault)
    const outages = findOutages(series)
    const hasTimedOut = ofType(events, 'probe-timeout').some((each) => each.step === step)
    const recovery = measureFailures(series, fault, holdMs)
    const repair = periods.find((period) => period.step === step && period.kind === 'repair')
    const delayMs = plan.steps[step - 1]?.repairDelayMs ?? 0
    const beforeRepair = all.filter(({ at }) => repair && at <= repair.from + delayMs)
    const byItself = measureFailures(toSeries(beforeRepair, fault), fault, holdMs)
    const observation = { to: series.watched.to, holdMs }
    const { recoveries, failovers } = findRecoveries(outages, timeline, observation)
    // A probe with retries may not notice the failover, and still fail during the repair.
    const isOfRepair = ({ outages: [{ from }] }: Recovery) =>
      repair !== undefined && from > repair.from
    const ofRepair = failovers.first
      .filter(isOfRepair)
      .map((each) => measureRecovery({ outages: each.outages }, observation))
    return {
      step,
      from: first.from,
      to: last.at,
      outages: outages.filter(hasFailedCalls),
      pauses: findPauses(series),
      recoveries,
      failovers: {
        first: failovers.first.filter((each) => !isOfRepair(each)),
        later: [...ofRepair, ...failovers.later],
      },
      recovery: recovery && { ...recovery, isOver: recovery.isOver && !hasTimedOut },
      hasRecoveredByItself: byItself?.isOver ?? false,
      lastError: all.findLast(({ at, error }) => at >= fault.issued && error !== undefined)?.error,
      hasTimedOut,
    }
  })
}

export const toProbeCall = ({
  from,
  at,
  error,
}: Pick<EventOf<'probe'>, 'from' | 'at' | 'error'>): Call => ({
  from,
  to: at,
  isServed: error === undefined,
})

function toSeries(all: readonly EventOf<'probe'>[], { issued }: FaultOnTimeline): Series {
  const calls = all.filter(({ at }) => at >= issued).map(toProbeCall)
  return { ...PROBE_SCHEDULE, calls, watched: { from: issued, to: calls.at(-1)?.to ?? issued } }
}

/** Measures all failures of a probe as one recovery. Returns `undefined` if there are none. */
function measureFailures(series: Series, fault: FaultOnTimeline, holdMs: number) {
  const [first, ...rest] = findOutages(series).filter(hasFailedCalls)
  const { issued, effective } = fault
  const cause = { what: `"${formatFaultName(fault)}"`, issued, effective }
  const observation = { to: series.watched.to, holdMs }
  return first && measureRecovery({ cause, outages: [first, ...rest] }, observation)
}

/** Returns a result for each probe, so that its time is shown even if no RTO limits it. */
export const judgeProbes = (
  probes: readonly ProbeHistory[],
  stepNames: readonly string[],
): readonly ObjectiveResult[] =>
  probes.map(({ step, recovery, lastError, hasTimedOut }) => {
    const label = `Probe (${stepNames[step - 1]})`
    const about = {
      id: 'probe',
      kind: 'check',
      label,
      source: 'the scenario',
      isInformational: false,
    } as const
    if (recovery === undefined) return { ...about, result: 'met', measured: 'never failed' }
    if (recovery.isOver) {
      return {
        ...about,
        result: 'met',
        measured: `passed again ${formatMs(recovery.high)} after the fault`,
      }
    }
    const open = {
      ...about,
      measured: 'not recovered',
      because: `the probe of "${stepNames[step - 1]}" did not pass reliably after the fault`,
      explanation: [`its last error: ${lastError}`],
    }
    if (hasTimedOut) return { ...open, result: 'missed', reason: 'not-repaired' }
    return { ...open, result: 'inconclusive', reason: 'short-watch' }
  })

/**
 * Finds each repair that its probe did not need. That is a doubt if only the probe can prove the
 * repair, and the incident claims no failover. It is a caveat if another check or result covers it.
 */
export function judgeEarlyRecoveries(
  probes: readonly ProbeHistory[],
  plan: DrillRecord['plan'],
  { periods, faults }: Timeline,
) {
  const doubts: Doubt[] = []
  const caveats: Caveat[] = []
  for (const { step, from, to, recovery, hasRecoveredByItself } of probes) {
    const repair = periods.find((each) => each.step === step && each.kind === 'repair')
    if (!repair || (recovery && !(recovery.isOver && recovery.to < repair.from))) continue
    const text = nameSteps(plan)[step - 1] ?? `step ${step}`
    const caveat = { code: 'recovered-before-repair', step, text } as const
    const own = faults.filter(({ issued }) => from <= issued && issued <= to)
    const claimsFailover = plan.objectives.some(
      (each) =>
        each.kind === 'recovery' &&
        each.isFailover &&
        !each.isInformational &&
        coversOutages(each, step),
    )
    // A fault without a witness, and an RTO that did not time the repair, are inconclusive anyway.
    const isJudged = !recovery || (hasRecoveredByItself && hasEnforcedRto(plan.objectives, step))
    if (isJudged || claimsFailover || !own.every(isFunctionFault)) caveats.push(caveat)
    else
      doubts.push({
        reason: 'no-witness',
        because: describeCaveat(caveat),
        explanation: ['Make the fault last until the repair'],
        about: 'met',
      })
  }
  return { doubts, caveats }
}
