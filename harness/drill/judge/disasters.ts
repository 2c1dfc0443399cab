/** Finds and measures the disasters by which the audit report judges the RTO, the RPO and the failover. */

import type { Assessment } from '../../verdict/judge/judge.ts'
import { type Judgement, pickWorst } from '../../verdict/judge/judgement.ts'
import { type Flaw, findFlaw, measure } from '../../verdict/judge/measure.ts'
import type { Event } from '../../verdict/record/record.ts'
import { type Disaster, type FaultOnTimeline, isAboutData } from '../../verdict/record/verdict.ts'
import { computeRequestIntervalMs } from '../record/plan.ts'
import { type Facts, narrowFacts } from './facts.ts'
import { judgeWrites } from './lost-writes.ts'
import { findPeriod, findStepSpan } from './periods.ts'
import { judgeLaterOutages, judgeRecovery } from './recovery.ts'
import { findLeader } from './unseen.ts'

/** Lists the disaster of each step that had one, by the faults that were really injected. */
export function measureDisasters(facts: Facts, assessment: Assessment): readonly Disaster[] {
  const { timeline } = facts
  const stepOf = (at: number) => findPeriod(timeline, at)?.step
  const byStep = Map.groupBy(timeline.faults, ({ issued }) => stepOf(issued))
  return [...byStep].flatMap(([step, faults]): Disaster | [] => {
    if (step === undefined) return []
    const [kind, span] = [classify(faults, facts), findStepSpan(timeline, step)]
    if (kind === undefined || span === undefined) return []
    // The judges of noise only choose between a miss and a second attempt.
    const own = { ...narrowFacts(facts, span), host: [] }
    const next = timeline.faults.find(({ issued }) => issued >= span.to)
    const flaw = excuseLaterFailure(findFlaw(assessment), next?.issued, facts)
    if (kind === 'leader-loss') {
      return { kind, failover: measure((limit) => judgeFailover(limit, step, own), flaw) }
    }
    const rto = { id: 'rto', kind: 'recovery', includesManualSteps: true, step } as const
    const rpo = { id: 'rpo', kind: 'rpo', backupEveryMs: 0, step } as const
    const repair = timeline.steps.filter(
      ({ from }) => faults.some(({ issued }) => from > issued) && stepOf(from) === step,
    )
    return {
      kind,
      rto: measure((withinMs) => judgeRecovery({ ...rto, withinMs }, own), flaw),
      rpo: measure((withinMs) => judgeWrites({ ...rpo, withinMs }, own), flaw),
      procedures: [...new Set(repair.map(({ procedure, listedAs = procedure }) => listedAs))],
    }
  })
}

function classify(
  faults: readonly FaultOnTimeline[],
  { plan, timeline }: Facts,
): Disaster['kind'] | undefined {
  const wiped = faults.flatMap(({ affects, nodes }) => (affects.includes('disks') ? nodes : []))
  if (new Set(wiped).size >= (plan.cluster.nodes ?? 3)) return 'total-loss'
  const [only, ...others] = faults
  const hasKilledLeader = only?.exit && only.nodes.join() === findLeader(timeline, only.issued)
  return hasKilledLeader && others.length === 0 ? 'leader-loss' : undefined
}

/** A failure after a later fault is a finding. It leaves the disaster unproven, and misses no limit. */
function excuseLaterFailure(
  flaw: Flaw | undefined,
  nextFaultAt: number | undefined,
  { events }: Facts,
) {
  if (flaw === undefined || nextFaultAt === undefined || flaw.reasons.some(isAboutData)) return flaw
  const isFailure = (event: Event) =>
    (event.type === 'error' && event.blame === 'cluster') ||
    (event.type === 'check' && event.outcome === 'missed' && event.kind !== 'after-restore')
  const hasFailedBefore = events.some((event) => event.at < nextFaultAt && isFailure(event))
  return hasFailedBefore ? flaw : ({ ...flaw, result: 'inconclusive' } as const)
}

/** Judges the cluster alone. Whether a failover limit applies to a probe is the scenario's choice. */
function judgeFailover(withinMs: number, step: number, facts: Facts): Judgement {
  const failover = {
    id: 'failover',
    kind: 'recovery',
    includesManualSteps: false,
    isFailover: true,
    step,
    withinMs,
  } as const
  const ofCluster = { ...facts, probes: [] }
  const judged = [judgeRecovery(failover, ofCluster), judgeLaterOutages(failover, ofCluster) ?? []]
  const worst = pickWorst(judged.flat()) as Judgement
  // A whole failover may lie between two requests.
  const unseenMs = computeRequestIntervalMs(facts.plan.clients)
  return worst.result === 'met'
    ? { ...worst, value: Math.max(worst.value ?? unseenMs, unseenMs) }
    : worst
}
