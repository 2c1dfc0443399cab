import { findMax } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import {
  compareWithLimit,
  duration,
  type Judgement,
  NO_FAULT,
  pickWorst,
  unended,
} from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import { applyBestCase, estimateHostDelay } from './busy-host.ts'
import type { Facts } from './facts.ts'
import { HELD, type Recovery } from './recoveries.ts'
import { findFirstChange } from './timeline.ts'

/** Judges whether service returned within the limit after every outage. */
export function judgeRecovery(
  { withinMs, includesManualSteps, from: start }: ObjectiveOf<'recovery'>,
  facts: Facts,
): Judgement {
  const { timeline, recoveries } = facts
  if (timeline.faults.length === 0) return NO_FAULT
  const judged = recoveries.map((recovery) => {
    const statedUntil = (to: number) =>
      includesManualSteps ? listAssumedTimes(facts, { from: recovery.from, to }) : []
    const stated = { certain: statedUntil(recovery.certainTo), all: statedUntil(recovery.to) }
    const counted = start === 'alert' ? countFromAlert(recovery, timeline) : recovery
    const judgement = judgeOne(withinMs, counted, stated, estimateHostDelay(facts, counted))
    if (judgement.result === 'met' && includesManualSteps) {
      return requireStepDurations(judgement, facts, recovery)
    }
    if (judgement.because === undefined) return judgement
    const hints = explainElection(recovery, facts) + quoteDiagnosis(recovery, facts)
    return { ...judgement, because: judgement.because + hints }
  })
  return pickWorstOutage(judged, withinMs, facts, findFirstChange(timeline))
}

/**
 * Returns a hint if the user's `performance_multiplier` delayed the election, with an estimate of
 * the recovery time at a multiplier of 1.
 */
function explainElection({ from, to }: Recovery, { plan, timeline }: Facts): string {
  const { config, raftMultiplier = 1 } = plan.cluster
  const leader = timeline.leaders.find((each) => each.from > from && each.from <= to)
  if (config === undefined || raftMultiplier === 1 || leader === undefined) return ''
  const atOneMs = (leader.from - from) / raftMultiplier + to - leader.from
  const setting = `your performance_multiplier is ${raftMultiplier}${raftMultiplier === 5 ? ', the default' : ''}`
  return `; ${setting}, and with 1 it takes about ${Math.max(1, Math.round(atOneMs / 1000))} s`
}

/** Returns the target's last diagnosis of the outage, if there is one. */
function quoteDiagnosis({ from, to }: Recovery, { events }: Facts): string {
  const last = ofType(events, 'diagnosis').findLast(({ at }) => at >= from && at <= to)
  return last === undefined ? '' : `; ${last.text}`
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
    const because = `clients were watched for only ${formatMs(Math.max(0, watchedMs))} after the last change`
    judged.push({ result: 'inconclusive', reason: 'short-watch', measured: '–', because })
  }
  return pickWorst(judged) as Judgement
}

function judgeUnseen(withinMs: number, facts: Facts, since: number): Judgement {
  const { plan, blindSpots } = facts
  const perSecond = Math.min(plan.clients.write, plan.clients.read)
  if (perSecond === 0) {
    const because = 'the scenario needs clients that write and clients that read, to see an outage'
    return { result: 'inconclusive', reason: 'too-few-requests', measured: 'not observed', because }
  }
  if (1000 / perSecond > withinMs) {
    const because = `clients sent a request only every ${formatMs(1000 / perSecond)}`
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
    reason: estimateHostDelay(facts, longest) > 0 ? 'busy-host' : 'limit-inside',
    ...duration(blindMs, 0),
    measured: `not observed for ${length}`,
    because: `no client sent a ${longest.lane} request for ${length}, ${formatMs(longest.from)} after the start of the run`,
  }
}

type AssumedTimes = readonly (readonly [what: string, ms: number])[]

/** Lists the assumed times that a real disaster would add: manual steps and provisioning. */
export function listAssumedTimes(
  { plan, events, timeline }: Facts,
  { from, to }: Span,
): AssumedTimes {
  const steps = timeline.steps.filter((step) => step.from >= from && step.from <= to)
  const made = ofType(events, 'provisioned').filter(({ at }) => at >= from && at <= to)
  const times = [
    ['manual steps', steps.reduce((sum, { manualMs }) => sum + manualMs, 0)],
    ['provisioning', made.length * (plan.site?.provisioningMs ?? 0)],
  ] as const
  return times.filter(([, ms]) => ms > 0)
}

/** Turns a met time limit into inconclusive if a manual step has no stated duration. */
export function requireStepDurations(
  met: Judgement,
  { timeline }: Facts,
  { from, to }: Span,
): Judgement {
  const entries = timeline.steps
    .filter((step) => step.lacksDuration && step.from >= from && step.from <= to)
    .map(({ title }) => `${JSON.stringify(title)}: { takes: DURATION }`)
  if (entries.length === 0) return met
  const because = `a manual step has no duration; add this to the procedure's entry in the project file: steps: { ${entries.join(', ')} }`
  const measured = `at least ${met.measured}`
  return { ...met, result: 'inconclusive', reason: 'no-duration', measured, because }
}

export const sumAssumedTimes = (stated: AssumedTimes): number =>
  stated.reduce((sum, [, ms]) => sum + ms, 0)

/** Returns a text such as `39 s measured + 1 min assumed for manual steps`. */
export const describeSum = (measuredMs: number, stated: AssumedTimes): string =>
  [
    `${formatMs(measuredMs)} measured`,
    ...stated.map(([what, ms]) => `${formatMs(ms)} assumed for ${what}`),
  ].join(' + ')

function judgeOne(
  withinMs: number,
  { cause, isOver, ...recovery }: Recovery,
  { certain, all: stated }: { readonly certain: AssumedTimes; readonly all: AssumedTimes },
  delayMs: number,
): Judgement {
  const low = recovery.low + sumAssumedTimes(certain)
  const high = recovery.high + sumAssumedTimes(stated)
  const after = cause === undefined ? 'after a new outage began' : `after ${cause}`
  const limit = `the target is ${formatMs(withinMs)}`
  if (!isOver) {
    const because = `clients were still not served reliably ${formatMs(low)} ${after}; ${limit}`
    const unclear = `the record ends too early to show when clients were served again ${after}`
    const miss = { reason: 'no-recovery', because } as const
    return { ...unended(low), ...compareWithLimit([low, undefined], withinMs, miss, unclear) }
  }
  const sum = { measured: formatMs(high), detail: describeSum(recovery.high, stated) }
  const about = { ...duration(high, low), ...(stated.length > 0 && sum) }
  const because = `the service was back only ${formatMs(high)} ${after}; ${limit}`
  const unclear = `clients were served again between ${formatMs(low)} and ${formatMs(high)} ${after}; ${limit}`
  const miss = { reason: 'slow-recovery', because } as const
  const judged = { ...about, ...compareWithLimit([low, high], withinMs, miss, unclear) }
  if (judged.result === 'met') return judged
  return applyBestCase(judged, (judged.result === 'missed' ? low : high) - withinMs, delayMs)
}
