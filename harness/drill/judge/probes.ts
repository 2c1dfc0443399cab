/** What the probes of a run have seen. */

import { formatMs } from '../../lib/time.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { EventOf, Span } from '../../verdict/record/record.ts'
import type {
  Downtime,
  FaultOnTimeline,
  ObjectiveResult,
  Timeline,
} from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { type Failovers, HELD, type Recovery } from './recoveries.ts'

/** The probe of one incident, from its first call to its last. */
export type ProbeHistory = Span & {
  readonly step: number
  readonly downtimes: readonly Downtime[]
  /** From the fault to the end of the last failure. Unset if no call after the fault has failed. */
  readonly recovery: Recovery | undefined
  /** The same time, split wherever the probe passed for the hold time. */
  readonly failovers: Failovers
  /** The probe had failed, and then passed for the hold time, before the repair began. */
  readonly hasRecoveredByItself: boolean
  readonly lastError: string | undefined
  /** The run has waited for the probe in vain. */
  readonly hasTimedOut: boolean
}

type Calls = readonly EventOf<'probe'>[]

/** Derives the history of each probe whose fault was injected. */
export function findProbes(
  { plan, events }: DrillRecord,
  { periods, faults }: Timeline,
): readonly ProbeHistory[] {
  return [...Map.groupBy(ofType(events, 'probe'), ({ step }) => step)].flatMap(([step, all]) => {
    const begun = periods.find((period) => period.step === step)?.from ?? Infinity
    const fault = faults.find(({ issued }) => issued >= begun)
    if (fault === undefined) return []
    const calls = all.filter(({ at }) => at >= fault.issued)
    const hasTimedOut = ofType(events, 'probe-timeout').some((each) => each.step === step)
    const heldMs = HELD * plan.holdMs
    const measure = (some: Calls, cause?: FaultOnTimeline) =>
      measureRecovery(some, cause, {
        heldMs,
        hasTimedOut: hasTimedOut && some.at(-1) === all.at(-1),
      })
    const repair = periods.find((period) => period.step === step && period.kind === 'repair')
    const repairAt = repair && repair.from + (plan.steps[step - 1]?.repairDelayMs ?? 0)
    const beforeRepair = calls.filter(({ at }) => repairAt !== undefined && at <= repairAt)
    const parts = splitAtHolds(calls, heldMs)
    const helpedAt = Math.min(repair?.from ?? Infinity, fault.healed ?? Infinity)
    const failover = parts.slice(0, 1).filter((some) => isFailover(some, fault, helpedAt, heldMs))
    return {
      step,
      from: all[0]?.from ?? 0,
      to: all.at(-1)?.at ?? 0,
      downtimes: findDowntimes(calls),
      recovery: measure(calls, fault),
      failovers: {
        first: failover.flatMap((some) => measure(some, fault) ?? []),
        later: parts.slice(failover.length).flatMap((some) => measure(some) ?? []),
      },
      hasRecoveredByItself: measure(beforeRepair)?.isOver ?? false,
      lastError: calls.findLast(hasFailed)?.error,
      hasTimedOut,
    }
  })
}

const hasFailed = ({ error }: EventOf<'probe'>): boolean => error !== undefined

/** Measures from the fault, or else from the first call, to the end of the last failure. */
function measureRecovery(
  calls: Calls,
  fault: FaultOnTimeline | undefined,
  { heldMs, hasTimedOut }: { readonly heldMs: number; readonly hasTimedOut: boolean },
): Recovery | undefined {
  const [firstBad, lastBad] = [calls.find(hasFailed), calls.findLast(hasFailed)]
  if (firstBad === undefined || lastBad === undefined) return undefined
  const end = calls.at(-1)?.at ?? 0
  const { to = end, isOpen = false } = findDowntimes(calls).at(-1) ?? {}
  const from = fault?.issued ?? firstBad.from
  // A function may go on for a long time after it has done its harm.
  const sureFrom = Math.min(fault?.effective ?? Number.POSITIVE_INFINITY, firstBad.at)
  return {
    cause: fault && `"${formatFaultName(fault)}"`,
    goal: 'the probe passed again',
    from,
    to,
    certainTo: to,
    isOver: !isOpen && !hasTimedOut && end - lastBad.at >= heldMs,
    low: Math.max(0, lastBad.from - sureFrom),
    high: to - from,
    outages: [],
  }
}

/**
 * Whether the first failures of a probe are those of the failover. As for the clients, they are not
 * if they follow the repair or the healing, or are a single call long after the fault.
 */
function isFailover(calls: Calls, fault: FaultOnTimeline, helpedAt: number, heldMs: number) {
  const [first, second] = calls.filter(hasFailed)
  if (first === undefined || first.from > helpedAt) return false
  return second !== undefined || first.from - fault.effective < heldMs
}

/** Splits calls before each failure that follows an earlier failure by `heldMs` of passed calls. */
function splitAtHolds(calls: Calls, heldMs: number): readonly Calls[] {
  const parts: EventOf<'probe'>[][] = [[]]
  let failedAt = Number.POSITIVE_INFINITY
  for (const [i, call] of calls.entries()) {
    if (hasFailed(call)) {
      if ((calls[i - 1]?.at ?? 0) - failedAt >= heldMs) parts.push([])
      failedAt = call.at
    }
    parts.at(-1)?.push(call)
  }
  return parts
}

function findDowntimes(calls: Calls): readonly Downtime[] {
  const downtimes: Downtime[] = []
  for (const { from, at, error } of calls) {
    const open = downtimes.at(-1)?.isOpen ? downtimes.pop() : undefined
    const isOpen = error !== undefined
    if (open || isOpen) downtimes.push({ from: open?.from ?? from, to: at, isOpen })
  }
  return downtimes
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

/** Returns a caveat for each repair that its probe did not need. */
export const listProbeCaveats = (
  probes: readonly ProbeHistory[],
  { periods }: Timeline,
  stepNames: readonly string[],
): readonly Caveat[] =>
  probes.flatMap(({ step, recovery }) => {
    const repair = periods.find((each) => each.step === step && each.kind === 'repair')
    const isEarly =
      repair && (recovery === undefined || (recovery.isOver && recovery.to < repair.from))
    return isEarly ? { code: 'recovered-before-repair', step, text: stepNames[step - 1] ?? '' } : []
  })
