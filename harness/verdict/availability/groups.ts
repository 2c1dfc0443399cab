/** Decides which outages belong to the same recovery. */

import { formatFaultName } from '../judge/judgement.ts'
import type { FaultOnTimeline, Outage, Timeline } from '../record/verdict.ts'
import { isSingleCall } from './outages.ts'
import { type Cause, computeHeldMs, HOLD_MS, type OutageGroup } from './recovery.ts'

/** Faults, or outages, that are closer together than this count as one. */
export const TOGETHER_MS = 1000

/** An instant from which a new recovery can begin. Only an injection has a cause. */
export type Change = { readonly at: number; readonly cause?: Cause }

/** The change of an observer that answers for all of its outages, also for those before a step. */
export const FROM_THE_START: Change = { at: Number.NEGATIVE_INFINITY }

type Course = Pick<Timeline, 'faults' | 'periods'>

/** Lists each injection, each healing, and the start and the end of each step. */
export const listChanges = (course: Course): readonly Change[] => [
  ...listStarts(course).map((at) => ({ at })),
  ...course.faults.flatMap(({ healed }) => (healed === undefined ? [] : { at: healed })),
  ...listCauses(course.faults).map((cause) => ({ at: cause.issued, cause })),
]

/** Lists when each period began, except for a repair and a hold, which continue their incident. */
const listStarts = ({ periods }: Course): readonly number[] =>
  periods.filter(({ kind }) => kind !== 'repair' && kind !== 'hold').map(({ from }) => from)

/** Merges the faults that were injected together. */
export function listCauses(faults: readonly FaultOnTimeline[]): readonly Cause[] {
  const causes: Cause[] = []
  for (const { issued, effective, ...fault } of faults) {
    const last = causes.at(-1)
    if (last === undefined || issued - last.effective >= TOGETHER_MS) {
      causes.push({ what: `"${formatFaultName(fault)}"`, issued, effective })
    } else causes[causes.length - 1] = { ...last, effective: Math.max(last.effective, effective) }
  }
  return causes
}

/**
 * Groups outages for an RTO. A group has all outages from one change until the next, however long
 * the observer was served in between. A change during an outage does not restart the clock.
 * Outages that ended before the first change are left out.
 */
export function groupOutages<Each extends Outage>(
  outages: readonly Each[],
  changes: readonly Change[],
): readonly OutageGroup<Each>[] {
  const inOrder = changes.toSorted((a, b) => a.at - b.at)
  const groups: Growing<Each>[] = []
  for (const outage of outages) {
    const change =
      inOrder.findLast(({ at }) => at <= outage.noticed) ?? inOrder.find(({ at }) => at < outage.to)
    if (change === undefined) continue
    const last = groups.at(-1)
    if (last !== undefined && (change.at < last.to || outage.from - last.to < TOGETHER_MS)) {
      extend(last, outage)
    } else groups.push({ cause: change.cause, outages: [outage], to: outage.to })
  }
  return groups
}

/** Groups outages for a failover limit: a new group begins after service for the hold time. */
export const splitAtHolds = <Each extends Outage>(outages: readonly Each[], holdMs: number) =>
  splitAtService(outages, computeSplitMs(holdMs))

const computeSplitMs = (holdMs: number): number => Math.max(TOGETHER_MS, computeHeldMs(holdMs))

/** Begins a new group wherever the observer was served for `servedMs`. */
export function splitAtService<Each extends Outage>(
  outages: readonly Each[],
  servedMs: number,
): readonly OutageGroup<Each>[] {
  const groups: Growing<Each>[] = []
  for (const outage of outages) {
    const last = groups.at(-1)
    if (last !== undefined && outage.from - last.to < servedMs) extend(last, outage)
    else groups.push({ outages: [outage], to: outage.to })
  }
  return groups
}

/** `to` is when the last outage ended. The outages of several clients overlap. */
type Growing<Each> = { readonly cause?: Cause | undefined; outages: [Each, ...Each[]]; to: number }

function extend<Each extends Outage>(group: Growing<Each>, outage: Each): void {
  group.outages.push(outage)
  group.to = Math.max(group.to, outage.to)
}

/** What a failover limit judges. */
export type Failovers<Each> = {
  /** Each has ended when the observer was served for the hold time. */
  readonly first: readonly Each[]
  /** The outages that followed in the same incident. Each begins with its first failed call. */
  readonly later: readonly Each[]
}

/** Splits each group into its failover and the later outages. */
export function splitFailovers<Each extends Outage>(
  groups: readonly OutageGroup<Each>[],
  course: Course,
  holdMs: number,
): Failovers<OutageGroup<Each>> {
  const first: OutageGroup<Each>[] = []
  const later: OutageGroup<Each>[] = []
  for (const { cause, outages } of groups) {
    for (const [i, part] of splitAtHolds(outages, holdMs).entries()) {
      const group = { ...part, cause }
      if (i > 0 || isAfterFailover(group, course, holdMs)) later.push(part)
      else first.push(group)
    }
  }
  return { first, later }
}

/**
 * Whether even the first outage after a change is no failover: it follows a healing, or is a single
 * call long after the fault. Any other first outage is the failover, however late it begins.
 */
function isAfterFailover({ cause, outages }: OutageGroup, course: Course, holdMs: number): boolean {
  const [{ from }] = outages
  if (cause !== undefined) {
    const isSingle = outages.length === 1 && outages.every(isSingleCall)
    return isSingle && from - cause.effective >= computeSplitMs(holdMs)
  }
  const begun = listStarts(course).findLast((at) => at <= from) ?? Number.NEGATIVE_INFINITY
  return course.faults.some(({ issued }) => begun <= issued && issued < from)
}

/** A blip is at least this far from any other outage. */
const APART_MS = 60_000

/**
 * Finds the outages that ended within the hold time, far from any other. An observer that knows no
 * steps cannot tell that such a blip belongs to an incident.
 */
export const findBlips = <Each extends Outage>(outages: readonly Each[]): readonly Each[] =>
  splitAtService(outages, APART_MS).flatMap(({ outages: near }) =>
    near.every(({ to, isOpen }) => !isOpen && to - near[0].from < HOLD_MS) ? near : [],
  )
