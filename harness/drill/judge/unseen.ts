/** An objective that could not see the fault is not met. Each function returns why, or `undefined`. */

import type { Explained } from '../../lib/sentence.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { FaultOnTimeline, Timeline } from '../../verdict/record/verdict.ts'
import { isFunctionFault, SEEN_EFFECTS } from '../record/effects.ts'
import { nameSteps } from '../record/plan.ts'
import type { Facts } from './facts.ts'
import { findPeriod, isInside } from './periods.ts'

const quote = (faults: readonly FaultOnTimeline[]): string =>
  faults.map((fault) => `"${formatFaultName(fault)}"`).join(' and ')

/** Returns the node that was last seen to lead before an instant. */
export const findLeader = ({ leaders }: Timeline, at: number): string | undefined =>
  leaders.findLast(({ from }) => from <= at)?.node

/** A failover needs a fault that has hit the leader, or after which another node took over. */
export function whyFailoverIsUnseen({ timeline, events }: Facts): Explained | undefined {
  const { faults, leaders } = timeline
  const hasHitLeader = (fault: FaultOnTimeline) => {
    const { issued, nodes, affects } = fault
    const leader = findLeader(timeline, issued) ?? ofType(events, 'cluster')[0]?.leader
    if (leader === undefined) return false
    const canEndTerm = SEEN_EFFECTS.failover.some((effect) => affects.includes(effect))
    const isReplaced = leaders.some(
      ({ node, from }) => node !== leader && from > issued && isLeftAlone(fault, from, timeline),
    )
    return (canEndTerm && nodes.includes(leader)) || isReplaced
  }
  if (faults.length === 0 || faults.some(hasHitLeader)) return undefined
  return {
    because: `${quote(faults)} did not hit the leader, so there was no failover to measure`,
    explanation: ["select 'leader', or use noOutage()"],
  }
}

/** Whether an instant belongs to the incident of a fault, and precedes its repair and its healing. */
function isLeftAlone({ issued, healed }: FaultOnTimeline, at: number, timeline: Timeline): boolean {
  const [ofFault, period] = [findPeriod(timeline, issued), findPeriod(timeline, at)]
  if (period === ofFault) return true
  // An incident with nothing to repair or to heal begins its hold at once.
  const next = timeline.periods.find(({ from }) => from > issued)
  return period === next && period?.kind === 'hold' && at < (healed ?? Number.POSITIVE_INFINITY)
}

/** An RTO needs a fault that has taken effect, or else the outage or the restore of a procedure. */
export function whyRtoIsUnseen(facts: Facts): Explained | undefined {
  const { faults, outages } = facts.timeline
  const unseen = faults.filter((fault) => isFunctionFault(fault) && fault.witness === undefined)
  if (unseen.length > 0)
    return {
      because: `the probe did not fail after ${quote(unseen)}, so it cannot time the recovery`,
    }
  const hasOutage = outages.some(({ isHole, to }) => !isHole && to > facts.scope.from)
  const isSeen = ({ affects }: FaultOnTimeline) =>
    SEEN_EFFECTS.rto.some((effect) => affects.includes(effect))
  const hasProbeFailed = facts.probes.some(({ recovery }) => recovery !== undefined)
  if (faults.some(isSeen) || hasProbeFailed || hasOutage || hasDataLoss(facts)) return undefined
  if (faults.length > 0) {
    return {
      because: `neither the clients nor a probe noticed ${quote(faults)}`,
      explanation: ['use noOutage()'],
    }
  }
  return {
    because: 'there was no fault and no outage, so there was no recovery to measure',
    explanation: ['use noOutage()'],
  }
}

/** An RTO times the repair of an incident only if the probe still needed that repair. */
export function whyRepairIsUnseen({ plan, probes }: Facts): Explained | undefined {
  const probe = probes.find(({ hasRecoveredByItself }) => hasRecoveredByItself)
  if (probe === undefined) return undefined
  return {
    because: `the probe of "${nameSteps(plan)[probe.step - 1]}" had recovered before the repair began, so the RTO does not time the repair`,
    explanation: [
      'Make the fault last until the repair, or use failover() in place of rto() if another node takes over by itself',
    ],
  }
}

/** The clients' writes show what a function has cost only if the repair has restored the whole cluster. */
export function whyRpoIsUnseen(facts: Facts): Explained | undefined {
  const { timeline, dataLosses } = facts
  const stepOf = (at: number) => findPeriod(timeline, at)?.step
  const unseen = timeline.faults
    .filter(isFunctionFault)
    .filter(({ issued }) => dataLosses.every(({ from }) => stepOf(from) !== stepOf(issued)))
  if (unseen.length > 0) {
    return {
      because: `the drill's own writes cannot show which data ${quote(unseen)} has lost, because no snapshot was restored`,
      explanation: ['remove rpo() from this incident, or use secretsDeleted()'],
    }
  }
  if (timeline.faults.length > 0 || hasDataLoss(facts)) return undefined
  return {
    because: 'there was no fault and no restore, so there was no data loss to measure',
    explanation: ['use noLostWrites()'],
  }
}

const hasDataLoss = ({ dataLosses, scope }: Facts): boolean =>
  dataLosses.some(({ from }) => isInside(scope, from))
