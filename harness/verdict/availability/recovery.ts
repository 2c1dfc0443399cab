/** Measures a recovery as an interval, and compares it with a limit. */

import { findMax, findMin } from '../../lib/extremes.ts'
import type { Explained } from '../../lib/sentence.ts'
import { formatMs } from '../../lib/time.ts'
import {
  compareWithLimit,
  duration,
  type Judgement,
  type Objection,
  unended,
} from '../judge/judgement.ts'
import type { Span } from '../record/record.ts'
import type { Outage } from '../record/verdict.ts'

/** How long service must last to end a recovery, unless a scenario sets `hold`. */
export const HOLD_MS = 3000

/**
 * Returns for how long a record must show uninterrupted service. That is a little less than the hold
 * time, because an observer may report a complete hold a few calls early, which ends the run.
 */
export const computeHeldMs = (holdMs: number): number => 0.9 * holdMs

/** A fault began at `issued` at the earliest, and was in effect at `effective` at the latest. */
export type Cause = {
  /** Such as `"kill vault-1"`. Unset if the observer does not know the fault. */
  readonly what?: string | undefined
  readonly issued: number
  readonly effective: number
}

/** The outages of one recovery, in order. There is at least one. */
export type OutageGroup<Each extends Outage = Outage> = {
  readonly cause?: Cause | undefined
  readonly outages: readonly [Each, ...Each[]]
  /** The start of the last failed call that proves downtime, if not each failed call does. */
  readonly provenTo?: number | undefined
}

/** When an observer stopped, and how long service must last to end a recovery. */
export type Observation = { readonly to: number; readonly holdMs: number }

/** A loss of service, from its cause until the observer was served again without a break. */
export type Recovery<Each extends Outage = Outage> = {
  /** The fault, such as `"kill vault-1"`. Unset after a healing, and in a step without a fault. */
  readonly cause: string | undefined
  /** When the fault was issued, or when the first failed call began, if that was earlier. */
  readonly from: number
  readonly to: number
  /** The end of the last outage that the observer saw. Later holes may hide another. */
  readonly certainTo: number
  /** Whether the observer was served for the hold time after the last outage. */
  readonly isOver: boolean
  /** The lower bound of the recovery time, in milliseconds. */
  readonly low: number
  /** The upper bound of the recovery time, in milliseconds, if it `isOver`. */
  readonly high: number
  /** The individual outages. The observer may have been served between them. */
  readonly outages: OutageGroup<Each>['outages']
}

/**
 * Measures from the cause to the end of the last outage, even if the observer was served in between.
 * Without a cause, the recovery begins with the first failed call.
 */
export function measureRecovery<Each extends Outage>(
  { cause, outages, provenTo }: OutageGroup<Each>,
  observation: Observation,
): Recovery<Each> {
  const { issued = Number.POSITIVE_INFINITY, effective = issued } = cause ?? {}
  // If the cause is known, a hole must not move the start before it.
  const counted = outages.filter(({ isHole }) => cause === undefined || !isHole)
  const from = findMin([issued, ...counted.map((outage) => outage.from)])
  const to = findMax(outages.map((outage) => outage.to))
  const sureFrom =
    outages.find(({ noticed, isHole }) => !isHole && noticed < issued)?.from ?? effective
  const sureTo = provenTo ?? findMax(outages.flatMap(({ lastBad }) => lastBad ?? []))
  // The hold time counts from the last failed call, because the first success may be slow.
  const calm = findMax(outages.map(({ to, lastBad = to, isOpen }) => (isOpen ? to : lastBad)))
  return {
    cause: cause?.what,
    from,
    to,
    certainTo: findMax(outages.flatMap((each, i) => (each.isHole && i > 0 ? [] : each.to))),
    isOver: observation.to - calm > computeHeldMs(observation.holdMs),
    low: Math.max(0, sureTo - sureFrom),
    high: to - from,
    outages,
  }
}

/** The bounds of a time. It has no upper bound unless it `isOver`. */
export type Bounds = Pick<Recovery, 'low' | 'high' | 'isOver'>

/** Lets a time count from a later instant, such as an alert. */
export function countFrom<Measured extends Bounds & Span>(time: Measured, at: number): Measured {
  const { from, low, high } = time
  const before = at - from
  return { ...time, from: at, low: Math.max(0, low - before), high: Math.max(0, high - before) }
}

/**
 * Compares a recovery time with a limit.
 * @param missed what happened, if even the lower bound is beyond the limit
 * @param unclear what happened, if the bounds do not decide
 */
export function compareRecovery(
  { low, high, isOver }: Bounds,
  withinMs: number,
  missed: Explained,
  unclear: Explained = missed,
): Judgement {
  const miss: Objection = { reason: isOver ? 'slow-recovery' : 'no-recovery', ...missed }
  return {
    ...(isOver ? duration(high, low) : unended(low)),
    ...compareWithLimit([low, isOver ? high : undefined], withinMs, miss, unclear),
  }
}

/** What an observer has not seen. */
export type Blindness = {
  /** The subject of a sentence, such as `the probe`. */
  readonly observer: string
  /** The planned time between two calls. */
  readonly intervalMs: number
  readonly pauses: readonly Span[]
  /** Returns a phrase such as `12 s after the fault`. */
  readonly describeInstant: (at: number) => string
}

/** Judges the longest outage that could have gone unseen between two calls. */
export function judgePauses(blindness: Blindness, withinMs: number): Judgement {
  const { observer, intervalMs, pauses, describeInstant } = blindness
  if (intervalMs > withinMs) {
    const because = `${observer} sent a request only every ${formatMs(intervalMs)}, so an outage longer than the limit of ${formatMs(withinMs)} could have gone unseen`
    return { result: 'inconclusive', reason: 'too-few-requests', measured: 'not observed', because }
  }
  const [longest] = pauses.toSorted((a, b) => b.to - b.from - (a.to - a.from))
  if (longest === undefined) return { result: 'met', ...duration(0, 0), measured: 'no outage' }
  const blindMs = longest.to - longest.from
  const length = formatMs(blindMs)
  if (blindMs <= withinMs) {
    return { result: 'met', ...duration(blindMs, 0), measured: `no outage longer than ${length}` }
  }
  return {
    result: 'inconclusive',
    reason: 'limit-inside',
    ...duration(blindMs, 0),
    measured: `not observed for ${length}`,
    because: `${observer} paused for ${length}, starting ${describeInstant(longest.from)}, so an outage could have gone unseen`,
  }
}
