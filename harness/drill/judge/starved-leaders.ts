/**
 * A leader that gets no CPU time loses its lease, and the election outlasts the disturbance. If that
 * keeps happening, the run has measured its host. `docs/reference/noise.md` states the rule.
 */

import { seconds } from '../../lib/time.ts'
import { HOLD_MS } from '../../verdict/availability/recovery.ts'
import type { Ending } from '../../verdict/judge/ending.ts'
import type { Assessment } from '../../verdict/judge/judge.ts'
import { wasStarved } from '../../verdict/judge/noise.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { EventOf, Span } from '../../verdict/record/record.ts'
import type { ObjectiveResult, Reason } from '../../verdict/record/verdict.ts'
import { isFunctionFault } from '../record/effects.ts'
import { isRefused } from './doubts.ts'
import type { Facts } from './facts.ts'
import { isInside } from './periods.ts'

/** One election can be bad luck, which the second attempt covers. */
const MIN_LOSSES = 2

/** The cause of a lost lease lies in this time before it. The longest lease is 5 s. */
const CAUSE_MS = seconds(5)

/** With these statuses, the shell could not run a command at all. */
const NOT_EXECUTED: readonly unknown[] = [126, 127]

/** A run that ends early misses these too, whatever has ended it. */
const OF_UNFINISHED_REPAIR: readonly (Reason | undefined)[] = ['no-recovery', 'not-repaired']

/**
 * Makes inconclusive what the lost leaders explain: a missed time, and a step or a check that failed
 * while the cluster had no steady leader. Lost data, side effects and any other failure stand.
 */
export function excuseStarvedLeaders(assessment: Assessment, facts: Facts): Assessment {
  const spans = findLeaderlessSpans(facts)
  if (spans.length < MIN_LOSSES) return assessment
  const isLeaderless = ({ at }: { readonly at: number }) => spans.some((it) => isInside(it, at))
  const { ending } = assessment
  const isEndingExcused = ending !== undefined && isOfLostLeader(ending, facts, isLeaderless)
  const missed = ofType(facts.events, 'check').filter(
    ({ kind, outcome }) => outcome === 'missed' && (kind === 'postcondition' || kind === 'repair'),
  )
  const areChecksExcused = missed.length > 0 && missed.every(isLeaderless)
  const isExcused = ({ id, kind, result, reason, wasHostBusy }: ObjectiveResult): boolean => {
    if (result !== 'missed') return false
    if (wasHostBusy) return reason !== 'false-alert'
    if (id.startsWith('postcondition:')) return areChecksExcused
    if (kind === 'fault-repaired' && missed.length > 0) return areChecksExcused
    return isEndingExcused && OF_UNFINISHED_REPAIR.includes(reason)
  }
  const clause = `the cluster lost its leader ${spans.length} times while the hypervisor or other programs saturated the host`
  const excuse = <Miss extends Ending | ObjectiveResult>(miss: Miss): Miss => ({
    ...miss,
    result: 'inconclusive',
    reason: 'disturbed',
    explanation: [...(miss.explanation ?? []), clause],
  })
  return {
    ...assessment,
    ending: isEndingExcused ? excuse(ending) : ending,
    objectives: assessment.objectives.map((each) => (isExcused(each) ? excuse(each) : each)),
  }
}

/** Lists the time from each lease that only the host has cost until a node has led for the hold time. */
function findLeaderlessSpans(facts: Facts): readonly Span[] {
  const { events, host, timeline } = facts
  return ofType(events, 'lease-lost').flatMap(({ from }) => {
    const before = { from: from - CAUSE_MS, to: from }
    if (!wasStarved(host, before) || hasCauseInCluster(before, facts)) return []
    const next = timeline.leaders.find((term) => term.from > from && term.to - term.from > HOLD_MS)
    return { from, to: (next?.from ?? Number.POSITIVE_INFINITY) + HOLD_MS }
  })
}

/** Whether a fault may have cut the leader off, or a majority of the servers was not running. */
function hasCauseInCluster(span: Span, { events, history, timeline }: Facts): boolean {
  const mayCutOff = timeline.faults.some((fault) => {
    const { issued, exit, isFinal, healed, gone = healed ?? Number.POSITIVE_INFINITY } = fault
    const isActive = issued <= span.to && gone > span.from
    return isActive && (isFunctionFault(fault) || (!isFinal && exit === undefined))
  })
  const down = history
    .filter(({ lane, call }) => lane === 'health' && isInside(span, call))
    .filter((poll) => isRefused(poll) || poll.value === 'sealed')
  const { nodes = [] } = ofType(events, 'cluster')[0] ?? {}
  return mayCutOff || new Set(down.map(({ key }) => key)).size > nodes.length / 2
}

/** The error of a step is its own, unless the step has seen the outage. */
function isOfLostLeader(
  { result, kind, wasHostBusy }: Ending,
  { events }: Facts,
  isLeaderless: (event: EventOf<'error'>) => boolean,
): boolean {
  const error = ofType(events, 'error').find(({ blame }) => blame === 'cluster')
  if (result !== 'failed' || error === undefined || kind === 'assertion') return false
  const step = ofType(events, 'step').findLast(({ outcome }) => outcome === 'failed')
  if (kind === 'step-failed' && NOT_EXECUTED.includes(step?.exitCode)) return false
  const hasSeenOutage = kind === 'postcondition' || kind === 'timeout' || error.showsOutage === true
  return wasHostBusy === true || (hasSeenOutage && isLeaderless(error))
}
