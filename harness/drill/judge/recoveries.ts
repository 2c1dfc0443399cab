import { findMax, findMin } from '../../lib/extremes.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import { RELAPSE_MS } from '../../verdict/judge/timeline.ts'
import type { FaultOnTimeline, Outage, Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { findFirstAction } from './timeline.ts'

/** A loss of service, from its cause until clients were served again without a break. */
export type Recovery = {
  /** The fault, such as `"kill vault-1"`. Unset if the outage began seconds after any fault. */
  readonly cause: string | undefined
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
  readonly outages: readonly Outage[]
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
 * Groups outages into recoveries. A recovery starts at the latest fault before the first failed
 * response, or at the first failed request if that was sent earlier. Further faults during an
 * outage do not restart the clock.
 *
 * A recovery ends with the last outage that the fault or the procedure causes, even if clients were
 * served in between. Any other outage, such as that of a planned step-down, starts a new recovery
 * if it follows `RELAPSE_MS` of good service.
 */
export function findRecoveries(record: DrillRecord, timeline: Timeline): readonly Recovery[] {
  const causes = listOutageCauses(timeline.faults)
  const incidents: Incident[] = []
  for (const outage of causes.length === 0 ? [] : timeline.outages) {
    const latest =
      causes.findLast(({ issued }) => issued <= outage.noticed) ??
      causes.find(({ issued }) => issued < outage.to)
    if (latest === undefined && outage.noticed < findFirstAction(timeline)) continue
    const last = incidents.at(-1)
    const goodMs = last === undefined ? 0 : outage.from - last.to
    // A brief period of successful requests does not end the incident.
    const isShort = goodMs < (latest === last?.latest ? RELAPSE_MS : TOGETHER_MS)
    const hasSameCause = last?.cause !== undefined && last.cause === latest
    if (last !== undefined && (isShort || (hasSameCause && isRelapse(outage, timeline)))) {
      last.outages.push(outage)
      last.to = Math.max(last.to, outage.to)
    } else {
      const isCause = latest !== undefined && outage.from - latest.effective < RELAPSE_MS
      const cause = isCause ? latest : undefined
      incidents.push({ latest, cause, outages: [outage], to: outage.to })
    }
  }
  return incidents.map((incident) => measure(incident, record, timeline))
}

type Incident = {
  /** The last fault or healing before the incident. It is the `cause` if the outage followed soon. */
  readonly latest: Cause | undefined
  readonly cause: Cause | undefined
  readonly outages: Outage[]
  /** When the last outage of the incident ended. */
  to: number
}

/** Whether an outage began while a fault was in force, or during or just after a step. */
const isRelapse = ({ from, noticed }: Outage, { faults, steps }: Timeline): boolean =>
  steps.some((step) => step.from <= noticed && from < step.to + RELAPSE_MS) ||
  faults.some((fault) => isInForce(fault, from))

/** Whether a fault that can be healed was injected and not yet healed at an instant. */
export const isInForce = ({ isFinal, issued, healed }: FaultOnTimeline, at: number): boolean =>
  !isFinal && issued <= at && (healed === undefined || healed >= at)

function measure(incident: Incident, record: DrillRecord, timeline: Timeline): Recovery {
  const { cause, outages, to } = incident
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
    from,
    to,
    certainTo: findMax(outages.flatMap((each, i) => (each.isHole && i > 0 ? [] : each.to))),
    isOver: timeline.watched.to - calm > HELD * record.plan.holdMs,
    low: Math.max(0, lastBad - isSureFrom),
    high: to - from,
    outages,
  }
}

/** Lists the moments that can break the service: each fault, and the healing of each fault. */
function listOutageCauses(faults: readonly FaultOnTimeline[]): readonly Cause[] {
  const all = faults.flatMap(({ issued, effective, healed, ...fault }) => {
    const what = `"${formatFaultName(fault)}"`
    const injection = { what, issued, effective }
    if (healed === undefined) return [injection]
    return [injection, { what: `the healing of ${what}`, issued: healed, effective: healed }]
  })
  const groups: Cause[] = []
  for (const cause of all.sort((a, b) => a.issued - b.issued)) {
    const last = groups.at(-1)
    if (last === undefined || cause.issued - last.effective >= TOGETHER_MS) groups.push(cause)
    else
      groups[groups.length - 1] = { ...last, effective: Math.max(last.effective, cause.effective) }
  }
  return groups
}
