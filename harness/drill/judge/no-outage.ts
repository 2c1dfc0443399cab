import { sum } from '../../lib/sum.ts'
import { formatMs } from '../../lib/time.ts'
import { TOGETHER_MS } from '../../verdict/availability/groups.ts'
import { describePeriod } from '../../verdict/judge/describe-objective.ts'
import {
  duration,
  type Judgement,
  NO_FAULT,
  pickWorst,
  unended,
} from '../../verdict/judge/judgement.ts'
import { weighMiss } from '../../verdict/judge/noise.ts'
import { describeInstant } from '../../verdict/judge/timeline.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { coversOutages, type ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Span } from '../../verdict/record/record.ts'
import { CLIENT_TIMEOUT_MS } from '../../verdict/record/timeout.ts'
import type { LaneOutage, ObjectiveResult } from '../../verdict/record/verdict.ts'
import { nameSteps } from '../record/plan.ts'
import { describeSum, requireStepDurations } from './added-time.ts'
import { describeSingleRequests, quoteDiagnosis } from './explain-outage.ts'
import type { Facts } from './facts.ts'
import { isAtRest, isInside } from './periods.ts'
import { pickWorstOutage } from './recovery.ts'
import type { BlindSpot } from './timeline.ts'

/** Judges availability in the objective's step, or else from the baseline on. */
export function judgeNoOutage(
  { ignoreBelowMs }: ObjectiveOf<'no-outage'>,
  facts: Facts,
): Judgement {
  const { timeline, blindSpots, scope } = facts
  const { from } = scope
  const outages = timeline.outages.filter(({ to, isHole }) => to > from && !isHole)
  const judged = judgeOutages(outages, ignoreBelowMs, facts)
  const spots = blindSpots.filter(({ to }) => to > from)
  // Without a limit, a request may take as long as the clients wait for it.
  const limitMs = ignoreBelowMs || CLIENT_TIMEOUT_MS
  const unseen =
    ignoreBelowMs === 0
      ? judgeCoverage(spots, { from, to: Math.min(scope.to, timeline.watched.to) }, facts)
      : []
  const unsteadyAt = findUnsteady(facts)
  const untested = unsteadyAt !== undefined && isInside(scope, unsteadyAt) ? [NO_FAULT] : []
  return pickWorstOutage([...judged, ...unseen, ...untested], limitMs, facts, from)
}

/**
 * Returns a missed objective if clients saw an outage that no objective covers. An RTO or a
 * failover limit covers only the steps, and neither the baseline nor the time after an incident.
 */
export function judgeUncoveredOutages(facts: Facts): readonly ObjectiveResult[] {
  const { plan, timeline } = facts
  const judged = timeline.periods.flatMap((period) => {
    const covering = plan.objectives.filter((each) => coversOutages(each, period.step))
    const isAlways = covering.some(({ kind, step }) => kind === 'no-outage' && step === undefined)
    if (isAlways || (covering.length > 0 && !isAtRest(period))) return []
    const outages = timeline.outages.filter(({ from, isHole }) => !isHole && isInside(period, from))
    const detail = describePeriod(period, nameSteps(plan))
    return judgeOutages(outages, 0, facts).map((each) => {
      const because = `${each.measured} in a period that allows no outage (${detail})`
      const explanation = [each.because ?? [], each.explanation ?? []].flat()
      return { ...each, detail, because, explanation }
    })
  })
  const worst = pickWorst(judged)
  return worst === undefined ? [] : [{ ...UNCOVERED, ...worst }]
}

const UNCOVERED = {
  id: 'uncovered-outage',
  kind: 'no-outage',
  label: 'Other outages',
  source: 'every run',
  isInformational: false,
} as const

const REQUESTS = { write: 'writes', read: 'reads', fresh: 'new connections' }

function judgeOutages(outages: readonly LaneOutage[], ignoreBelowMs: number, facts: Facts) {
  const { timeline } = facts
  const counted = outages.filter((each) => !hasEndedAttempt(each, facts))
  const single = describeSingleRequests(counted, facts)
  return joinFlapping(counted).map((outage): Judgement => {
    // If clients sent nothing just before the outage, it may have begun during that gap.
    const hole = timeline.outages.find(({ lane, to, isHole }) => {
      return isHole && lane === outage.lane && to === outage.from
    })
    const high = outage.to - (hole ?? outage).from
    const low = (outage.lastBad ?? outage.from) - outage.from
    const about = {
      ...duration(high, low),
      measured: single ?? `an outage of ${formatMs(high)}`,
      ...(single !== undefined && { isSingleRequests: true as const }),
    }
    if (outage.isOpen && low < ignoreBelowMs) {
      const because = `the run ended during an outage of ${REQUESTS[outage.lane]}, which began ${describeInstant(outage.from, facts.wholeTimeline)}`
      return { result: 'inconclusive', reason: 'short-watch', ...unended(low), because }
    }
    if (high < ignoreBelowMs)
      return addManualSteps({ result: 'met', ...about, low }, outage, ignoreBelowMs, facts)
    const because = `${single ? 'a failure occurred' : 'the outage began'} ${describeInstant(outage.from, facts.wholeTimeline)}, and affected ${REQUESTS[outage.lane]}`
    const explanation = quoteDiagnosis(outage, facts)
    if (low < ignoreBelowMs)
      return { result: 'inconclusive', reason: 'limit-inside', ...about, because, explanation }
    const missed: Judgement = { result: 'missed', reason: 'outage', ...about, because, explanation }
    return weighMiss(missed, facts.host, outage, low - ignoreBelowMs)
  })
}

/** An outage that has outlasted a manual step would also outlast the work of people. */
function addManualSteps(
  met: Judgement & { readonly value: number; readonly low: number },
  outage: Span,
  limitMs: number,
  facts: Facts,
): Judgement {
  const steps = facts.timeline.steps.filter(({ from, to }) => outage.from < from && to < outage.to)
  const manualMs = sum(steps.map((step) => step.manualMs))
  const added = { steps, end: outage.to, manualMs, assumedMs: manualMs }
  if (manualMs === 0) return requireStepDurations(met, added)
  const { value: measuredMs, low } = met
  const about = {
    ...duration(measuredMs + manualMs, low + manualMs),
    detail: describeSum(measuredMs, added),
  }
  if (measuredMs + manualMs < limitMs) return requireStepDurations({ ...met, ...about }, added)
  const title = JSON.stringify(steps.find((step) => step.manualMs > 0)?.title)
  const because = `the outage lasted throughout the manual step ${title}, whose time counts`
  return { result: 'missed', reason: 'outage', ...about, because }
}

/** Whether an outage is why a fault was not injected. That makes the attempt inconclusive. */
function hasEndedAttempt({ from }: Span, facts: Facts): boolean {
  const at = findUnsteady(facts)
  return at !== undefined && from < at && from > at - facts.plan.steadyMs - CLIENT_TIMEOUT_MS
}

const findUnsteady = ({ events }: Facts): number | undefined =>
  ofType(events, 'error').find(({ kind }) => kind === 'unsteady')?.at

/**
 * Merges consecutive outages of a lane if the errors lasted longer than the service in between.
 * Outages with only timeouts are not merged, because a busy host causes bursts of timeouts.
 */
function joinFlapping(outages: readonly LaneOutage[]): readonly LaneOutage[] {
  return [...Map.groupBy(outages, ({ lane }) => lane).values()].flatMap((ofLane) => {
    const joined: LaneOutage[] = []
    for (const [i, outage] of ofLane.entries()) {
      const before = ofLane[i - 1]
      const isSame =
        before?.hasErrors &&
        outage.hasErrors &&
        outage.from - before.to < Math.min(TOGETHER_MS, before.to - before.from)
      const { from, noticed } = (isSame && joined.pop()) || outage
      joined.push({ ...outage, from, noticed })
    }
    return joined
  })
}

/** If a larger share of the time is unobserved, availability is inconclusive. */
const MAX_BLIND_SHARE = 0.1

function judgeCoverage(spots: readonly BlindSpot[], span: Span, facts: Facts): Judgement[] {
  return [...Map.groupBy(spots, ({ lane }) => lane)].flatMap(([lane, ofLane]) => {
    const intervalMs = 1000 / facts.plan.clients[lane]
    const blindMs = sum(ofLane.map(({ from, to }) => to - from - intervalMs))
    if (blindMs <= MAX_BLIND_SHARE * (span.to - span.from)) return []
    return {
      result: 'inconclusive',
      reason: 'limit-inside',
      measured: `not observed for ${formatMs(blindMs)}`,
      because: `the clients attempted no ${REQUESTS[lane]} for ${formatMs(blindMs)} out of ${formatMs(span.to - span.from)}, so an outage could have gone unseen`,
    }
  })
}
