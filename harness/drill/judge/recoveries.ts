import { findMax, findMin } from '../../lib/extremes.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import type { FaultOnTimeline, LaneOutage, Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'

/** A loss of service, from its cause until clients were served again without a break. */
export type Recovery = {
  /** The fault, such as `"kill vault-1"`. Unset after a healing, and in a step without a fault. */
  readonly cause: string | undefined
  /** What ends the recovery, such as `clients were served again`. */
  readonly goal: string
  /** When the fault was issued, or when the first bad request was sent, if that was earlier. */
  readonly from: number
  readonly to: number
  /** The end of the last outage that clients saw. Later gaps in their requests may hide another. */
  readonly certainTo: number
  /** Whether the recovery is complete: clients were served for `holdMs` after the last outage. */
  readonly isOver: boolean
  /** The lower bound of the recovery time, in milliseconds. */
  readonly low: number
  /** The upper bound of the recovery time, in milliseconds. */
  readonly high: number
  /** The individual outages. Clients may have been served between them. */
  readonly outages: readonly LaneOutage[]
}

type Cause = { readonly what: string; readonly issued: number; readonly effective: number }

/** Faults, or outages, that are closer together than this count as one. */
export const TOGETHER_MS = 1000
/**
 * The share of `holdMs` for which the history must show uninterrupted service. It is below 1,
 * because the clients may report a complete hold a few requests early, which ends the run.
 */
export const HELD = 0.9

/**
 * Groups the outages of each step into recoveries. A recovery runs from a fault to the end of the
 * last outage before the next change, even if clients were served in between. A change is an
 * injection, a healing, or the start or end of a step. Without a fault, the recovery begins with
 * the first failed request. A change during an outage does not restart the clock.
 */
export const findRecoveries = (record: DrillRecord, timeline: Timeline): readonly Recovery[] =>
  groupOutages(timeline).map((group) => measure(group, record, timeline))

/** The recoveries that a failover limit judges. */
export type Failovers = {
  /** Each has ended when clients were served for the hold time. */
  readonly first: readonly Recovery[]
  /** The outages that followed in the same incident. Each begins with its first failed request. */
  readonly later: readonly Recovery[]
}

/** Splits each recovery wherever clients were served for the hold time. */
export function findFailovers(record: DrillRecord, timeline: Timeline): Failovers {
  const heldMs = Math.max(TOGETHER_MS, HELD * record.plan.holdMs)
  const first: Recovery[] = []
  const later: Recovery[] = []
  for (const group of groupOutages(timeline)) {
    for (const [i, part] of splitAtService(group, heldMs).entries()) {
      const isLater = i > 0 || isAfterFailover(part, timeline, heldMs)
      if (isLater) later.push(measure({ ...part, cause: undefined }, record, timeline))
      else first.push(measure(part, record, timeline))
    }
  }
  return { first, later }
}

function splitAtService({ cause, outages }: Group, heldMs: number): readonly Group[] {
  const parts: Group[] = []
  for (const outage of outages) {
    const last = parts.at(-1)
    if (last !== undefined && outage.from - last.to < heldMs) extend(last, outage)
    else parts.push({ cause, outages: [outage], to: outage.to })
  }
  return parts
}

/**
 * Whether even the first outage after a change is no failover: it follows a healing, or is a single
 * request long after the fault. Any other first outage is the failover, however late it begins.
 */
function isAfterFailover({ cause, outages }: Group, timeline: Timeline, heldMs: number): boolean {
  const from = findMin(outages.map((outage) => outage.from))
  if (cause !== undefined) {
    const isSingle = outages.length === 1 && outages[0]?.lastBad === from && !outages[0].isOpen
    return isSingle && from - cause.effective >= heldMs
  }
  const begun = listStarts(timeline).findLast((at) => at <= from) ?? 0
  return timeline.faults.some(({ issued }) => begun <= issued && issued < from)
}

function groupOutages(timeline: Timeline): readonly Group[] {
  const changes = listChanges(timeline)
  const groups: Group[] = []
  for (const outage of timeline.outages) {
    const change =
      changes.findLast(({ at }) => at <= outage.noticed) ?? changes.find(({ at }) => at < outage.to)
    if (change === undefined) continue
    const last = groups.at(-1)
    if (last !== undefined && (change.at < last.to || outage.from - last.to < TOGETHER_MS)) {
      extend(last, outage)
    } else groups.push({ cause: change.cause, outages: [outage], to: outage.to })
  }
  return groups
}

function extend(group: Group, outage: LaneOutage): void {
  group.outages.push(outage)
  group.to = Math.max(group.to, outage.to)
}

type Group = {
  readonly cause: Cause | undefined
  readonly outages: LaneOutage[]
  /** When the last outage ended. */
  to: number
}

/** Lists the recorded instants from which a new recovery can begin, in order. */
function listChanges(timeline: Timeline): readonly { at: number; cause?: Cause }[] {
  const { faults } = timeline
  return [
    ...listStarts(timeline).map((at) => ({ at })),
    ...faults.flatMap(({ healed }) => (healed === undefined ? [] : { at: healed })),
    ...listCauses(faults).map((cause) => ({ at: cause.issued, cause })),
  ].sort((a, b) => a.at - b.at)
}

/** Lists when each period began, except for a repair and a hold, which continue their incident. */
const listStarts = ({ periods }: Timeline): readonly number[] =>
  periods.filter(({ kind }) => kind !== 'repair' && kind !== 'hold').map(({ from }) => from)

function measure(group: Group, record: DrillRecord, timeline: Timeline): Recovery {
  const { cause, outages, to } = group
  const { issued = Number.POSITIVE_INFINITY, effective = issued } = cause ?? {}
  // If the cause is known, a gap in the clients' requests must not move the start before it.
  const counted = outages.filter(({ isHole }) => cause === undefined || !isHole)
  const from = findMin([issued, ...counted.map((outage) => outage.from)])
  const isSureFrom = counted.find(({ noticed }) => noticed < issued)?.from ?? effective
  const lastBad = findMax([0, ...outages.map((outage) => outage.lastBad ?? 0)])
  // The hold phase counts from the last failed request, because the first success may be slow.
  const calm = findMax(outages.map(({ to, lastBad = to, isOpen }) => (isOpen ? to : lastBad)))
  return {
    cause: cause?.what,
    goal: 'clients were served again',
    from,
    to,
    certainTo: findMax(outages.flatMap((each, i) => (each.isHole && i > 0 ? [] : each.to))),
    isOver: timeline.watched.to - calm > HELD * record.plan.holdMs,
    low: Math.max(0, lastBad - isSureFrom),
    high: to - from,
    outages,
  }
}

/** Merges the faults that were injected together. */
function listCauses(faults: readonly FaultOnTimeline[]): readonly Cause[] {
  const groups: Cause[] = []
  for (const { issued, effective, ...fault } of faults) {
    const cause = { what: `"${formatFaultName(fault)}"`, issued, effective }
    const last = groups.at(-1)
    if (last === undefined || cause.issued - last.effective >= TOGETHER_MS) groups.push(cause)
    else
      groups[groups.length - 1] = { ...last, effective: Math.max(last.effective, cause.effective) }
  }
  return groups
}
