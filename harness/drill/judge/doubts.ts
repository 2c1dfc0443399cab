import { findMax, findMin } from '../../lib/extremes.ts'
import { type Doubt, findClockJump, listRecordedDoubts } from '../../verdict/judge/doubts.ts'
import { formatFaultName } from '../../verdict/judge/judgement.ts'
import { wasBusy } from '../../verdict/judge/noise.ts'
import { describeInstant } from '../../verdict/judge/timeline.ts'
import { getEndTime } from '../../verdict/judge/writes.ts'
import { findChecks, ofType } from '../../verdict/record/find-events.ts'
import type { Operation } from '../../verdict/record/record.ts'
import { isFunctionFault } from '../record/effects.ts'
import type { Facts } from './facts.ts'
import { findUncheckedRepairs } from './healings.ts'
import { findPeriod } from './periods.ts'
import { findTimingDoubts } from './raft-timing.ts'
import { findFirstAction, findFirstChange } from './timeline.ts'

/** A clock that NTP synchronizes drifts less than this in an hour. */
const MAX_DRIFT_MS = 500

export function findDoubts(facts: Facts): readonly Doubt[] {
  const { plan, events, timeline } = facts
  const doubts = listRecordedDoubts(facts)
  for (const { fault, witness, isFinal, ...named } of timeline.faults) {
    const what = `"${formatFaultName(named)}"`
    if (witness === undefined) {
      const seen = ofType(events, 'not-witnessed').find((event) => event.fault === fault)?.saw
      const because = `the drill could not confirm that the fault ${what} took effect`
      const explanation = seen === undefined ? [] : [`last seen: ${seen}`]
      doubts.push({ reason: 'no-witness', because, explanation, about: 'met' })
    }
    const healed = ofType(events, 'healed').find((event) => event.fault === fault)
    if (healed === undefined && !isFinal) {
      doubts.push({ reason: 'not-healed', because: `${what} was never healed`, about: 'met' })
    } else if (healed !== undefined && healed.left.length > 0) {
      const because = `vault-drill could not fully undo the fault ${what}`
      doubts.push({ reason: 'not-healed', because, explanation: healed.left, about: 'met' })
    }
  }
  doubts.push(
    ...findUncheckedRepairs(facts),
    ...findUnverifiedData(facts),
    ...findTimingDoubts(facts),
  )
  if (plan.load !== undefined) {
    doubts.push(...findClockJump(facts, MAX_DRIFT_MS, "the times of k6's requests are unknown"))
  }
  // Failures that no fault or step explains are signs of outside interference.
  doubts.push(...findEarlyFailures(facts), ...findUnexplainedOutages(facts))
  return [...doubts, ...reportNodesDown(facts)]
}

/** Returns doubts if no data was read back, or if the restored snapshot is not from this run. */
export function findUnverifiedData(facts: Facts): readonly Doubt[] {
  const { events, history } = facts
  const doubts: Doubt[] = []
  for (const restore of ofType(events, 'restore')) {
    const saved = ofType(events, 'snapshot').filter(({ to }) => to <= restore.from)
    if (saved.some(({ sha256 }) => sha256 === restore.sha256)) continue
    if (isIdentifiedByData(restore.from, facts)) continue
    const why =
      restore.sha256 === ''
        ? {
            because: 'a snapshot was restored from an unknown file',
            explanation: [
              "restore one from the backup location, or use vault, bao or curl on the operator's host",
            ],
          }
        : { because: 'the restored snapshot is not one that this run saved' }
    doubts.push({ reason: 'foreign-snapshot', ...why, about: 'met' })
  }
  if (!history.some(({ lane, outcome }) => lane === 'read-back' && outcome === 'ok')) {
    doubts.push({
      reason: 'not-read-back',
      because: 'no data was read back, so lost writes could not be detected',
      about: 'met',
    })
  }
  return doubts
}

/**
 * Whether the restored data ends within a step that has stored an encrypted backup. Such a file
 * cannot be matched with the server's log, but the run's own writes prove its origin and its time.
 */
function isIdentifiedByData(restoredAt: number, { events, writes }: Facts): boolean {
  const backup = findChecks(events, 'postcondition', 'not-checked').findLast(
    ({ id }) => id === 'backup-stored',
  )
  if (backup === undefined || ofType(events, 'restore').length > 1) return false
  const missing = new Set([...writes.lost, ...writes.unread])
  const kept = writes.acknowledged.filter((each) => each.call < restoredAt && !missing.has(each))
  if (kept.length === 0 || writes.lost.length === 0) return false
  const lastKept = findMax(kept.map(({ call }) => call))
  const firstLost = findMin(writes.lost.map(getEndTime))
  return ofType(events, 'step').some(({ from, to, number, outcome }) => {
    return (
      number > 0 && outcome === 'done' && to <= backup.at && from <= firstLost && lastKept <= to
    )
  })
}

/** Finds failed requests and elections before the first fault. */
function findEarlyFailures({ plan, host, timeline }: Facts): readonly Doubt[] {
  const begun = findFirstChange(timeline)
  const steady = { from: begun - plan.steadyMs, to: begun }
  const because =
    'client requests failed before the first fault, so the cluster was already unstable'
  const doubts = timeline.outages
    .filter(({ noticed, to, isHole }) => !isHole && noticed < begun && to > steady.from)
    .map(({ from, to }): Doubt => {
      // An outage on a busy host is no sign of interference, so it never hides a failure.
      const about = wasBusy(host, { from, to: Math.min(to, begun) }) ? 'met' : 'all'
      return { reason: 'early-outage', because, about }
    })
  // Require a different node: after a timed-out health check, the same leader is listed again.
  const leader = timeline.leaders.find(
    ({ node, from }, i, all) => from >= steady.from && from < begun && node !== all[i - 1]?.node,
  )
  if (leader !== undefined) {
    const because = `the leader changed to ${leader.node} before the first fault, so the cluster was already unstable`
    doubts.push({ reason: 'early-election', because, about: 'all' })
  }
  return doubts
}

/** An RTO covers an outage while nodes return, but not a server that exits or hangs then. */
function findUnexplainedOutages(facts: Facts): readonly Doubt[] {
  const { events, timeline } = facts
  return timeline.outages.flatMap(({ from, to, isHole }): Doubt[] => {
    if (isHole || findPeriod(timeline, from)?.kind !== 'hold') return []
    const hung = ofType(events, 'unresponsive').find((each) => each.from < to && each.at > from)
    const [ended] = findNodesDown(facts, from, to)
    const because = hung
      ? `${hung.node} did not respond after the repair, and no fault explains it`
      : ended && describeUntargetedExit(ended, facts)
    return because === undefined ? [] : [{ reason: 'unexplained-outage', because, about: 'met' }]
  })
}

/**
 * Finds servers that went down without being targeted. Before the first fault, that is
 * interference. Afterwards it may be a server bug, which does not excuse a missed objective.
 */
function reportNodesDown(facts: Facts): readonly Doubt[] {
  const { timeline } = facts
  return findNodesDown(facts, timeline.watched.from, findFirstAction(timeline)).map((probe) => {
    if (probe.call > findFirstChange(timeline)) {
      return { reason: 'node-down', because: describeUntargetedExit(probe, facts), about: 'met' }
    }
    const because = `${describeDown(probe, facts)}, although no fault targeted that node`
    return { reason: 'node-down', because, about: 'all' }
  })
}

const describeDown = ({ key, call }: Operation, { timeline }: Facts): string =>
  `${key} refused connections ${describeInstant(call, timeline)}`

const describeUntargetedExit = (probe: Operation, facts: Facts): string =>
  `${describeDown(probe, facts)}, although the fault was aimed at another node`

/** For each untargeted node, returns the first of three consecutive refused health probes. */
function findNodesDown({ history, timeline }: Facts, from: number, to: number): Operation[] {
  const aimedAt = timeline.faults.flatMap(({ nodes }) => nodes)
  // A function may stop any node.
  const unknown = timeline.faults
    .filter(isFunctionFault)
    .map(({ issued }) => findPeriod(timeline, issued)?.step)
  const isExplained = (at: number) => unknown.includes(findPeriod(timeline, at)?.step)
  const probes = history.filter(({ lane, key, call }) => {
    return (
      call > from && call < to && lane === 'health' && !aimedAt.includes(key) && !isExplained(call)
    )
  })
  return [...Map.groupBy(probes, ({ key }) => key).values()].flatMap((all) => {
    return all.find((_, i) => [0, 1, 2].every((next) => isRefused(all[i + next]))) ?? []
  })
}

/** A server that is down refuses at once. A slow failure may only mean that the host is busy. */
export const isRefused = (probe: Operation | undefined): boolean =>
  probe?.outcome === 'refused' && (probe.end ?? probe.call) - probe.call < 500
