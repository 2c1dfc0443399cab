import { findMax } from '../../lib/extremes.ts'
import { formatInterval, formatMs } from '../../lib/time.ts'
import { hasFailedCalls } from '../../verdict/availability/outages.ts'
import {
  type Blindness,
  type Bounds,
  compareRecovery,
  computeHeldMs,
  countFrom,
  judgePauses,
  type Recovery,
} from '../../verdict/availability/recovery.ts'
import { findFirstError } from '../../verdict/judge/ending.ts'
import {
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
import { judgeSelfRecovery } from './controls.ts'
import type { Deletion } from './deletions.ts'
import { describeSingleRequests, quoteDiagnosis } from './explain-outage.ts'
import type { Facts } from './facts.ts'
import { judgeHealedFaults } from './healings.ts'
import { findPeriod } from './periods.ts'
import { PROBE_EVERY_MS, type ProbeHistory } from './probes.ts'
import { whyFailoverIsUnseen, whyRepairIsUnseen, whyRtoIsUnseen } from './unseen.ts'

/** How a sentence says that an observer has recovered, and that it has not. */
type Observer = { readonly goal: string; readonly stillDown: string }

const CLIENTS = { goal: 'clients were served again', stillDown: 'clients were still not served' }
const PROBE = { goal: 'the probe passed again', stillDown: 'the probe still did not pass' }
const FOLDER = { goal: 'the secrets were back', stillDown: 'the secrets were still not back' }

/** Judges whether service returned within the limit after every outage, deletion and failing probe. */
export function judgeRecovery(objective: ObjectiveOf<'recovery'>, facts: Facts): Judgement {
  const { withinMs, isFailover, step } = objective
  if (lacksFault(step, facts)) return NO_FAULT
  const recoveries = isFailover ? facts.failovers.first : facts.recoveries
  const deletions = isFailover ? [] : facts.deletions
  const judged = [
    ...recoveries.map((each) => judgeOneRecovery(objective, each, CLIENTS, facts)),
    ...deletions.map((each) =>
      each.isOver ? judgeOneRecovery(objective, each, FOLDER, facts) : judgeUnrestored(each),
    ),
  ]
  const probed = listJudgedProbes(objective, facts).flatMap((each) =>
    judgeProbe(objective, each, facts),
  )
  const helped = isFailover
    ? []
    : judgeHealedFaults(facts).filter(({ result }) => result === 'missed')
  const all = [...judged, ...probed, ...helped.map(toUnrecovered)]
  const worst = pickWorstOutage(all, withinMs, facts, facts.scope.from)
  const unseen = isFailover
    ? whyFailoverIsUnseen(facts)
    : (whyRtoIsUnseen(facts) ?? whyRepairIsUnseen(facts))
  if (worst.result !== 'met') return worst
  if (unseen !== undefined) return notTested(unseen, 'not measured')
  return (isFailover ? undefined : judgeSelfRecovery(facts)) ?? worst
}

/** An RTO judges each probe. A failover judges only the probes that no RTO limits. */
const listJudgedProbes = ({ isFailover }: ObjectiveOf<'recovery'>, { plan, probes }: Facts) =>
  probes.filter(({ step }) => !isFailover || !hasEnforcedRto(plan.objectives, step))

/** A probe that still fails after its repair has ended or stopped misses any limit. */
function judgeProbe(
  objective: ObjectiveOf<'recovery'>,
  { hasTimedOut, outages, lastError, recovery, pauses, ...probe }: ProbeHistory,
  facts: Facts,
): readonly Judgement[] {
  const { isFailover, withinMs } = objective
  const hasStopped = outages.at(-1)?.isOpen && findFirstError(facts)?.kind === 'step-failed'
  const isLater = isFailover && probe.failovers.later.length > 0
  if (recovery !== undefined && (hasTimedOut || hasStopped) && !isLater) {
    const because = `${formatMs(recovery.high)} after ${recovery.cause}, the probe still failed: ${lastError}`
    return [toUnrecovered({ value: recovery.high, because })]
  }
  const recoveries = isFailover ? probe.failovers.first : probe.recoveries
  const blindness = { observer: 'the probe', intervalMs: PROBE_EVERY_MS, pauses }
  return [
    ...recoveries.map((each) => judgeOneRecovery(objective, each, PROBE, facts)),
    judgeBlindness(blindness, withinMs, facts),
  ]
}

const toUnrecovered = ({
  value,
  because,
  explanation,
  wasHostBusy,
}: Partial<Judgement>): Judgement => ({
  result: 'missed',
  reason: 'not-repaired',
  ...(value !== undefined && unended(value)),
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
  const outages = facts.failovers.later.flatMap((each) => each.outages)
  const single = ofProbes.length === 0 ? describeSingleRequests(outages, facts) : undefined
  const later = [
    ...facts.failovers.later.map((each) => judgeOneRecovery(objective, each, CLIENTS, facts)),
    ...ofProbes.map((each) => judgeOneRecovery(objective, each, PROBE, facts)),
  ]
  const worst = pickWorst(later)
  if (worst === undefined) return undefined
  if (single !== undefined && worst.result === 'met') return { result: 'met', measured: single }
  return { ...worst, ...(later.length > 1 && { scope: `longest of ${later.length} outages` }) }
}

function judgeOneRecovery(
  { withinMs, includesManualSteps, isFailover, from: start }: ObjectiveOf<'recovery'>,
  recovery: Recovery,
  observer: Observer,
  facts: Facts,
): Judgement {
  const { timeline } = facts
  const addUntil = (to: number, counts = includesManualSteps): AddedTime =>
    counts
      ? findAddedTime(facts, { from: recovery.from, to }, { isRto: true })
      : { steps: [], end: to, manualMs: 0, assumedMs: 0 }
  // A hole proves no outage, and so cannot prove that manual steps count.
  const isCertain = recovery.outages.some(hasFailedCalls)
  const added = {
    certain: addUntil(recovery.certainTo, includesManualSteps && isCertain),
    all: addUntil(recovery.to),
  }
  const counted = start === 'alert' ? countFromAlert(recovery, timeline) : recovery
  const limitAt = counted.from + withinMs - added.all.assumedMs
  const compared = judgeOne(withinMs, counted, observer, added)
  const isAssumed = added.certain.assumedMs >= withinMs
  const time = { from: counted.from, to: added.certain.end }
  const excessMs = addToBounds(counted, added).low - withinMs
  const judgement = {
    ...(isAssumed ? compared : weighMiss(compared, facts.host, time, excessMs)),
    ...(recovery.isOver &&
      added.all.steps.length > 0 && { parts: listTimeParts(counted.from, added.all) }),
    ...((limitAt !== recovery.from + withinMs || facts.plan.steps.length > 1) && { limitAt }),
  }
  if (judgement.result === 'met') {
    if (isEndedByCleanUp(recovery, facts)) return notTested(BY_CLEAN_UP, 'not measured')
    if (isFailover) return requireNoHelp(judgement, recovery, observer, timeline)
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
    ({ healed }) => healed !== undefined && from < failedAt && failedAt <= healed && healed < to,
  )
}

/** A failover is automatic, so an outage that a healing or a repair may have ended proves none. */
function requireNoHelp(
  met: Judgement,
  recovery: Recovery,
  observer: Observer,
  timeline: Timeline,
): Judgement {
  const { faults, steps, periods } = timeline
  const { cause, from, outages } = recovery
  const repairs = [...steps, ...periods.filter(({ kind }) => kind === 'repair')]
  const starts = [
    ...faults.flatMap(({ healed }) => healed ?? []),
    ...repairs.map(({ from }) => from),
  ]
  // The clients have several lanes, and the first of them shows when Vault had a leader again.
  const end = observer === CLIENTS ? (outages[0].lastBad ?? from) : recovery.to
  const isInOutage = (at: number) => at > from && at < end
  const isHelped = starts.some(isInOutage)
  // A later outage has no cause of its own. It belongs to its fault until a repair or healing begins.
  const issued = faults.findLast((fault) => fault.issued <= from)?.issued
  const isLeftAlone = issued !== undefined && !starts.some((at) => at > issued && at <= from)
  if (!isHelped || (cause === undefined && !isLeftAlone)) return met
  const begins = (spans: readonly Span[]) => spans.some((span) => isInOutage(span.from))
  const work = begins(steps) ? 'a procedure' : 'the repair'
  const help = begins(repairs) ? `${work} had started` : 'a fault had been undone'
  const because = `the run does not prove an automatic failover after ${cause ?? 'the fault'}: ${observer === CLIENTS ? 'Vault served clients again' : observer.goal} only after ${help}`
  return { ...met, result: 'inconclusive', reason: 'not-repaired', because }
}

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
  const { from, to } = recovery
  const alert = alerts.find(({ at, status }) => status === 'firing' && at >= from && at <= to)
  if (alert === undefined) return recovery
  return { ...countFrom(recovery, alert.at), cause: `the alert ${alert.name}` }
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
  const changes = faults.flatMap(({ effective, healed = effective }) => [effective, healed])
  const watchedMs = watched.to - findMax([watched.from, ...changes])
  if (watchedMs < computeHeldMs(facts.plan.holdMs)) {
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
  const pauses = blindSpots.filter(({ to }) => to > since)
  return judgeBlindness({ observer: "the drill's clients", intervalMs, pauses }, withinMs, facts)
}

/** Judges the pauses of one of the drill's observers. */
export const judgeBlindness = (
  blindness: Omit<Blindness, 'describeInstant'>,
  withinMs: number,
  { wholeTimeline }: Facts,
): Judgement =>
  judgePauses(
    { ...blindness, describeInstant: (at) => describeInstant(at, wholeTimeline) },
    withinMs,
  )

/** The time that certainly belongs to a recovery, and the time that may. */
type Added = { readonly certain: AddedTime; readonly all: AddedTime }

const addToBounds = (recovery: Recovery, { certain, all }: Added): Bounds => ({
  low: recovery.low + (certain.end - recovery.certainTo) + certain.assumedMs,
  high: recovery.high + (all.end - recovery.to) + all.assumedMs,
  isOver: recovery.isOver,
})

function judgeOne(
  withinMs: number,
  recovery: Recovery,
  { goal, stillDown }: Observer,
  added: Added,
): Judgement {
  const { all } = added
  const bounds = addToBounds(recovery, added)
  const start = recovery.cause ?? 'the first failed request'
  if (!recovery.isOver) {
    const unclear = { because: `the run ended before ${goal} after ${start}` }
    const missed = { because: `${stillDown} reliably after ${start}` }
    return compareRecovery(bounds, withinMs, missed, unclear)
  }
  const { assumedMs } = all
  const detail = describeSum(recovery.high + (all.end - recovery.to), all)
  const work = [all.manualMs > 0 && 'manual steps', assumedMs > all.manualMs && 'provisioning']
    .filter(Boolean)
    .join(' and ')
  const assumed =
    assumedMs > 0 ? [`the time includes ${formatMs(assumedMs)} assumed for ${work}`] : []
  const because = `${goal} ${formatInterval(recovery.low, recovery.high)} after ${start}`
  const imprecise = 'that time is not precise enough to tell whether the limit was met'
  const unclear = { because, explanation: [...assumed, imprecise] }
  return {
    ...compareRecovery(bounds, withinMs, { because, explanation: assumed }, unclear),
    ...(assumedMs > 0 && { measured: formatMs(bounds.high), assumedMs, detail }),
  }
}
