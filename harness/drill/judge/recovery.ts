import { findMax } from '../../lib/extremes.ts'
import { formatInterval, formatMs } from '../../lib/time.ts'
import { findFirstError } from '../../verdict/judge/ending.ts'
import {
  compareWithLimit,
  duration,
  type Judgement,
  NO_FAULT,
  notTested,
  pickWorst,
  unended,
} from '../../verdict/judge/judgement.ts'
import { weighMiss } from '../../verdict/judge/noise.ts'
import { describeInstant } from '../../verdict/judge/timeline.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { hasEnforcedRto, type ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import { computeRequestIntervalMs } from '../record/plan.ts'
import {
  type AddedTime,
  describeSum,
  findAddedTime,
  listTimeParts,
  requireStepDurations,
} from './added-time.ts'
import type { Deletion } from './deletions.ts'
import { describeSingleRequests, quoteDiagnosis } from './explain-outage.ts'
import type { Facts } from './facts.ts'
import { judgeHealedFaults } from './healings.ts'
import { findPeriod } from './periods.ts'
import type { ProbeHistory } from './probes.ts'
import { HELD, type Recovery } from './recoveries.ts'
import { whyFailoverIsUnseen, whyRepairIsUnseen, whyRtoIsUnseen } from './unseen.ts'

/** Judges whether service returned within the limit after every outage, deletion and failing probe. */
export function judgeRecovery(objective: ObjectiveOf<'recovery'>, facts: Facts): Judgement {
  const { withinMs, isFailover, step } = objective
  if (lacksFault(step, facts)) return NO_FAULT
  const recoveries = isFailover ? facts.failovers.first : facts.recoveries
  const deletions = isFailover ? [] : facts.deletions
  const restored = deletions.filter(({ problem }) => problem === undefined).map(toRecovery)
  const unrestored = deletions.filter(({ problem }) => problem !== undefined).map(judgeUnrestored)
  const judged = [...recoveries, ...restored].map((each) =>
    judgeOneRecovery(objective, each, facts),
  )
  const probed = listJudgedProbes(objective, facts).flatMap((each) =>
    judgeProbe(objective, each, facts),
  )
  const helped = isFailover
    ? []
    : judgeHealedFaults(facts).filter(({ result }) => result === 'missed')
  const all = [...judged, ...unrestored, ...probed, ...helped.map(toUnrecovered)]
  const worst = pickWorstOutage(all, withinMs, facts, facts.scope.from)
  const unseen = isFailover
    ? whyFailoverIsUnseen(facts)
    : (whyRtoIsUnseen(facts) ?? whyRepairIsUnseen(facts))
  return worst.result === 'met' && unseen !== undefined ? notTested(unseen, 'not measured') : worst
}

/** An RTO judges each probe. A failover judges only the probes that no RTO limits. */
const listJudgedProbes = ({ isFailover }: ObjectiveOf<'recovery'>, { plan, probes }: Facts) =>
  probes.filter(({ step }) => !isFailover || !hasEnforcedRto(plan.objectives, step))

/** A probe that still fails after its repair has ended or stopped misses any limit. */
function judgeProbe(
  objective: ObjectiveOf<'recovery'>,
  { hasTimedOut, downtimes, lastError, ...probe }: ProbeHistory,
  facts: Facts,
): readonly Judgement[] {
  const recovery = objective.isFailover ? probe.failovers.first[0] : probe.recovery
  if (recovery === undefined) return []
  const hasStopped = downtimes.at(-1)?.isOpen && findFirstError(facts)?.kind === 'step-failed'
  const isUnrecovered = (hasTimedOut || hasStopped) && !recovery.isOver
  if (!isUnrecovered) return [judgeOneRecovery(objective, recovery, facts)]
  const because = `${formatMs(recovery.high)} after ${recovery.cause}, the probe still failed: ${lastError}`
  return [toUnrecovered({ value: recovery.high, because })]
}

const toUnrecovered = ({
  value = 0,
  because,
  explanation,
  wasHostBusy,
}: Partial<Judgement>): Judgement => ({
  result: 'missed',
  reason: 'not-repaired',
  ...unended(value),
  measured: 'not recovered',
  because,
  explanation,
  ...(wasHostBusy && { wasHostBusy }),
})

/**
 * Judges the outages that followed a failover in its incident, against the failover's limit.
 * Returns `undefined` if neither the clients nor a probe saw any.
 */
export function judgeLaterOutages(
  objective: ObjectiveOf<'recovery'>,
  facts: Facts,
): Judgement | undefined {
  if (!objective.isFailover) return undefined
  const ofProbes = listJudgedProbes(objective, facts).flatMap(({ failovers }) => failovers.later)
  const later = [...facts.failovers.later, ...ofProbes]
  const outages = later.flatMap((each) => each.outages)
  const single = ofProbes.length === 0 ? describeSingleRequests(outages, facts) : undefined
  const worst = pickWorst(later.map((each) => judgeOneRecovery(objective, each, facts)))
  if (worst === undefined) return undefined
  if (single !== undefined && worst.result === 'met') return { result: 'met', measured: single }
  return { ...worst, ...(later.length > 1 && { scope: `longest of ${later.length} outages` }) }
}

function judgeOneRecovery(
  { withinMs, includesManualSteps, isFailover, from: start }: ObjectiveOf<'recovery'>,
  recovery: Recovery,
  facts: Facts,
): Judgement {
  const { timeline } = facts
  const addUntil = (to: number, counts = includesManualSteps): AddedTime =>
    counts
      ? findAddedTime(facts, { from: recovery.from, to }, { isRto: true })
      : { steps: [], end: to, manualMs: 0, assumedMs: 0 }
  // A hole proves no outage, and so cannot prove that manual steps count.
  const isCertain = recovery.outages.length === 0 || recovery.outages.some(({ isHole }) => !isHole)
  const added = {
    certain: addUntil(recovery.certainTo, includesManualSteps && isCertain),
    all: addUntil(recovery.to),
  }
  const counted = start === 'alert' ? countFromAlert(recovery, timeline) : recovery
  const limitAt = counted.from + withinMs - added.all.assumedMs
  const compared = judgeOne(withinMs, counted, added)
  const isAssumed = added.certain.assumedMs >= withinMs
  const time = { from: counted.from, to: added.certain.end }
  const excessMs = (compared.low ?? compared.value ?? 0) - withinMs
  const judgement = {
    ...(isAssumed ? compared : weighMiss(compared, facts.host, time, excessMs)),
    ...(recovery.isOver &&
      added.all.steps.length > 0 && { parts: listTimeParts(counted.from, added.all) }),
    ...((limitAt !== recovery.from + withinMs || facts.plan.steps.length > 1) && { limitAt }),
  }
  if (judgement.result === 'met') {
    if (isEndedByCleanUp(recovery, facts)) return notTested(BY_CLEAN_UP, 'not measured')
    if (isFailover) return requireNoHelp(judgement, recovery, timeline)
    if (includesManualSteps && isUnsealedByCode(recovery, facts)) {
      return { ...judgement, result: 'inconclusive', reason: 'not-tested', because: BY_RESTART }
    }
    return requireStepDurations(judgement, added.all)
  }
  if (judgement.because === undefined) return judgement
  const explanation = [
    ...(judgement.explanation ?? []),
    ...explainElection(recovery, facts),
    ...quoteDiagnosis(recovery, facts),
    ...nameLateSteps(recovery, added.all),
  ]
  return { ...judgement, explanation }
}

/** Whether the planned faults were never injected. Only a procedure has an outage without one. */
function lacksFault(step: number | undefined, { plan, timeline }: Facts): boolean {
  const planned = step === undefined ? plan.steps : plan.steps.slice(step - 1, step)
  const needsFault =
    timeline.steps.length === 0 || planned.some(({ affects }) => affects.length > 0)
  return needsFault && timeline.faults.length === 0
}

const BY_RESTART =
  "restart() has unsealed a node during the repair, so this time lacks the key holders; unseal with a procedure, such as runbook('unseal-nodes')"

/** A procedure that uses key shares adds the time to assemble their holders. `restart()` does not. */
function isUnsealedByCode({ to }: Recovery, { plan, events, timeline }: Facts): boolean {
  const step = findPeriod(timeline, to)?.step
  const isInRepair = (at: number) => {
    const period = findPeriod(timeline, at)
    return period?.kind === 'repair' && period.step === step
  }
  const restarts = ofType(events, 'restart').filter(({ from }) => from < to && isInRepair(from))
  return plan.cluster.seal === 'shamir' && restarts.length > 0
}

const BY_CLEAN_UP =
  'clients were served only after vault-drill had healed the fault of a run that failed'

/** After an error, vault-drill heals the faults itself. That time says nothing about the runbook. */
function isEndedByCleanUp({ from, to }: Recovery, { events, timeline }: Facts): boolean {
  const failedAt = ofType(events, 'error')[0]?.at ?? Number.POSITIVE_INFINITY
  return timeline.faults.some(
    ({ healed = 0 }) => from < failedAt && failedAt <= healed && healed < to,
  )
}

/** A failover is automatic, so an outage that a healing or a repair may have ended proves none. */
function requireNoHelp(met: Judgement, recovery: Recovery, timeline: Timeline): Judgement {
  const { faults, steps, periods } = timeline
  const { cause, from, outages } = recovery
  const repairs = [...steps, ...periods.filter(({ kind }) => kind === 'repair')]
  const starts = [
    ...faults.flatMap(({ healed }) => healed ?? []),
    ...repairs.map(({ from }) => from),
  ]
  // The recovery of a probe has no outages of clients.
  const end = outages[0] ? (outages[0].lastBad ?? from) : recovery.to
  const isInOutage = (at: number) => at > from && at < end
  const isHelped = starts.some(isInOutage)
  // A later outage has no cause of its own. It belongs to its fault until a repair or healing begins.
  const issued = faults.findLast((fault) => fault.issued <= from)?.issued
  const isLeftAlone = issued !== undefined && !starts.some((at) => at > issued && at <= from)
  if (!isHelped || (cause === undefined && !isLeftAlone)) return met
  const begins = (spans: readonly Span[]) => spans.some((span) => isInOutage(span.from))
  const work = begins(steps) ? 'a procedure' : 'the repair'
  const help = begins(repairs) ? `${work} had started` : 'a fault had been undone'
  const because = `the run does not prove an automatic failover after ${cause ?? 'the fault'}: ${outages[0] ? 'Vault served clients again' : recovery.goal} only after ${help}`
  return { ...met, result: 'inconclusive', reason: 'not-repaired', because }
}

const toRecovery = ({ path, from, effective, lastBad, to }: Deletion): Recovery => ({
  cause: `the deletion of ${path}`,
  goal: 'the secrets were back',
  from,
  to,
  certainTo: to,
  isOver: true,
  low: lastBad - effective,
  high: to - from,
  outages: [],
})

/** Deleted secrets do not return by themselves, so they miss any limit. */
const judgeUnrestored = ({ from, to, problem }: Deletion): Judgement =>
  toUnrecovered({
    value: to - from,
    because: `${formatMs(to - from)} after the deletion, ${problem}`,
  })

/**
 * Returns a hint if `performance_multiplier` delayed the election, with an estimate of
 * the recovery time at a multiplier of 1.
 */
function explainElection({ from, to }: Recovery, { plan, timeline }: Facts): readonly string[] {
  const { raftMultiplier = 1 } = plan.cluster
  const leader = timeline.leaders.find((each) => each.from > from && each.from <= to)
  if (raftMultiplier === 1 || leader === undefined) return []
  const atOneMs = (leader.from - from) / raftMultiplier + to - leader.from
  const setting = `performance_multiplier is ${raftMultiplier}${raftMultiplier === 5 ? ', the default' : ''}`
  return [
    `${setting}, and a value of 1 would shorten the outage to about ${Math.max(1, Math.round(atOneMs / 1000))} s`,
  ]
}

/** Names the manual steps that count although the drill's clients were already served. */
function nameLateSteps({ to }: Recovery, { steps }: AddedTime): readonly string[] {
  const late = steps.filter((step) => step.from > to && (step.manualMs > 0 || step.by))
  const titles = late.map(({ title }) => `"${title}"`).join(', ')
  const rule = 'manual work counts unless it is marked "after-recovery"'
  return titles ? [`${rule}, so the time includes ${titles}`] : []
}

/** Subtracts the time until an alert was delivered, if one was. */
function countFromAlert(recovery: Recovery, { alerts }: Timeline): Recovery {
  const { from, to, low, high } = recovery
  const alert = alerts.find(({ at, status }) => status === 'firing' && at >= from && at <= to)
  if (alert === undefined) return recovery
  const before = alert.at - from
  const cause = `the alert ${alert.name}`
  return { ...recovery, cause, from: alert.at, low: Math.max(0, low - before), high: high - before }
}

/**
 * Returns the worst outage. Each gap between requests after `since` counts as a possible outage,
 * because nothing observed the service then.
 */
export function pickWorstOutage(
  outages: readonly Judgement[],
  withinMs: number,
  facts: Facts,
  since: number,
): Judgement {
  const { faults, watched } = facts.timeline
  const judged = [...outages, judgeUnseen(withinMs, facts, since)]
  // A fault or its healing may cause an outage only later, so clients are watched for a while.
  const changes = faults.flatMap(({ effective, healed = 0 }) => [effective, healed])
  const watchedMs = watched.to - findMax([watched.from, ...changes])
  if (watchedMs < HELD * facts.plan.holdMs) {
    const because = `clients were watched for only ${formatMs(Math.max(0, watchedMs))} after the last fault, so a later outage could have gone unseen`
    judged.push({ result: 'inconclusive', reason: 'short-watch', measured: '–', because })
  }
  return pickWorst(judged) as Judgement
}

function judgeUnseen(withinMs: number, facts: Facts, since: number): Judgement {
  const { plan, blindSpots } = facts
  const intervalMs = computeRequestIntervalMs(plan.clients)
  if (!Number.isFinite(intervalMs)) {
    const because = 'to detect an outage, the scenario needs both reading and writing clients'
    return { result: 'inconclusive', reason: 'too-few-requests', measured: 'not observed', because }
  }
  if (intervalMs > withinMs) {
    const because = `clients sent a request only every ${formatMs(intervalMs)}, so an outage longer than the limit of ${formatMs(withinMs)} could have gone unseen`
    return { result: 'inconclusive', reason: 'too-few-requests', measured: 'not observed', because }
  }
  const [longest] = blindSpots
    .filter(({ to }) => to > since)
    .toSorted((a, b) => b.to - b.from - (a.to - a.from))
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
    because: `the drill's clients paused for ${length}, starting ${describeInstant(longest.from, facts.wholeTimeline)}, so an outage could have gone unseen`,
  }
}

function judgeOne(
  withinMs: number,
  { cause, goal, isOver, ...recovery }: Recovery,
  { certain, all }: { readonly certain: AddedTime; readonly all: AddedTime },
): Judgement {
  const measuredMs = recovery.high + (all.end - recovery.to)
  const low = recovery.low + (certain.end - recovery.certainTo) + certain.assumedMs
  const high = measuredMs + all.assumedMs
  const start = cause ?? 'the first failed request'
  if (!isOver) {
    const because = `${recovery.outages.length > 0 ? 'clients were still not served' : 'the probe still did not pass'} reliably after ${start}`
    const unclear = `the run ended before ${goal} after ${start}`
    const miss = { reason: 'no-recovery', because } as const
    return {
      ...unended(low),
      ...compareWithLimit([low, undefined], withinMs, miss, { because: unclear }),
    }
  }
  const { assumedMs } = all
  const sum = { measured: formatMs(high), assumedMs, detail: describeSum(measuredMs, all) }
  const about = { ...duration(high, low), ...(assumedMs > 0 && sum) }
  const work = [all.manualMs > 0 && 'manual steps', assumedMs > all.manualMs && 'provisioning']
    .filter(Boolean)
    .join(' and ')
  const assumed =
    assumedMs > 0 ? [`the time includes ${formatMs(assumedMs)} assumed for ${work}`] : []
  const because = `${goal} ${formatInterval(recovery.low, recovery.high)} after ${start}`
  const imprecise = 'that time is not precise enough to tell whether the limit was met'
  const unclear = { because, explanation: [...assumed, imprecise] }
  const miss = { reason: 'slow-recovery', because, explanation: assumed } as const
  return { ...about, ...compareWithLimit([low, high], withinMs, miss, unclear) }
}
