import { quoteWeaknesses } from '../../cluster/vault/weaknesses.ts'
import { formatMs } from '../../lib/time.ts'
import {
  duration,
  formatFaultName,
  type Judgement,
  NO_FAULT,
} from '../../verdict/judge/judgement.ts'
import { weighMiss, weighTimeout } from '../../verdict/judge/noise.ts'
import { findChecks, ofType } from '../../verdict/judge/timeline.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { EventOf, Operation } from '../../verdict/record/record.ts'
import type { ObjectiveResult } from '../../verdict/record/verdict.ts'
import { describeSum, findAddedTime, requireStepDurations } from './added-time.ts'
import type { Facts } from './facts.ts'
import { findPeriod, isInside } from './periods.ts'

/** Healing may break a request that was sent up to this long before it. */
const ON_ITS_WAY_MS = 1000

/**
 * Judges whether procedures repaired the faults. It is a miss if a fault remained, or if service
 * returned only when the harness healed it. Without a procedure, the scenario must heal its faults
 * before the incident's end. Repairs by the platform are informational.
 */
export function judgeRepairs(facts: Facts): readonly ObjectiveResult[] {
  return [...judgeRepairEvents(facts), ...judgeHealedFaults(facts).slice(0, 1)]
}

const REPAIR = {
  id: 'repair',
  kind: 'fault-repaired',
  label: 'Repair',
  source: 'every run',
  isInformational: false,
} as const

/** Judges whether each fault was gone after its procedures. */
function judgeRepairEvents({ events, host, timeline }: Facts): readonly ObjectiveResult[] {
  const { faults, steps } = timeline
  return findChecks(events, 'repair').map((check): ObjectiveResult => {
    const { at, fault, outcome, saw, waitedMs } = check
    const injected = faults.find((each) => each.fault === fault)
    const { kind = '', nodes = [], issued = at, endsByItself } = injected ?? {}
    const what = `"${formatFaultName({ kind, nodes })}"`
    const ran = steps.filter(({ from, to }) => to > issued && from < at)
    const procedures = [...new Set(ran.map(({ procedure }) => procedure))].join(' and ')
    const about = { ...REPAIR, detail: `${what}, by ${procedures}` }
    if (outcome === 'met' && endsByItself) {
      const measured = `the platform started the server again; no credit to ${procedures} for that`
      return { ...REPAIR, detail: what, result: 'met', isInformational: true, measured }
    }
    if (outcome === 'met') {
      const measured = `within ${formatMs(at - issued)}`
      return { ...about, result: 'met', ...duration(at - issued), measured }
    }
    const because = `${procedures} did not repair ${what}: ${saw}`
    const missed: ObjectiveResult = {
      ...about,
      result: 'missed',
      reason: 'not-repaired',
      measured: 'not repaired',
      because,
    }
    return waitedMs === undefined
      ? missed
      : weighTimeout(missed, host, { from: at - waitedMs, to: at })
  })
}

/** Reports faults whose outage lasted until vault-drill itself healed them. */
function judgeHealedFaults(facts: Facts): readonly ObjectiveResult[] {
  const { events, timeline } = facts
  const { faults, steps, outages } = timeline
  // An aborted scenario might have healed the fault later.
  const isComplete = ofType(events, 'error').length === 0
  const isCleanUp = (at: number) => isComplete && findPeriod(timeline, at)?.kind === 'hold'
  return faults.flatMap((injected): readonly ObjectiveResult[] => {
    const { fault, kind, nodes, issued, healed = 0, endsByItself } = injected
    const what = `"${formatFaultName({ kind, nodes })}"`
    const step = steps.findLast(({ to }) => to <= healed)
    const hasProcedure = step !== undefined && step.from >= issued
    // A failed step is not blamed here: some procedures must refuse to destroy a working cluster.
    if (hasProcedure ? step.outcome === 'failed' : !isCleanUp(healed)) return []
    const outage = outages.find(({ from, noticed, to, isHole, isOpen }) => {
      const isBefore = from < healed - ON_ITS_WAY_MS || (!hasProcedure && noticed < healed)
      return !isHole && !isOpen && isBefore && to > healed
    })
    if (outage === undefined) return []
    const measured = `${formatMs(outage.to - healed)} after the healing began`
    if (!hasProcedure) {
      const because = `vault-drill ended ${what} before clients were served again, so the run does not show a recovery`
      const open = { result: 'inconclusive', reason: 'not-repaired', because } as const
      return [{ ...REPAIR, detail: what, measured, ...open }]
    }
    // Do not blame the procedure if another fault was injected after it.
    if (faults.some((each) => each.issued > step.to && each.issued <= outage.noticed)) return []
    const isGone = findChecks(events, 'repair', 'met').some((each) => each.fault === fault)
    // The healing did not restore service if the fault was already gone.
    if (isGone && (endsByItself || awaitedElection(facts, healed, outage.to))) return []
    const detail = `${what}, by ${step.procedure}`
    const because = `${step.procedure} did not restore service: clients were served again only when vault-drill had ended ${what}`
    const about = { ...REPAIR, detail, measured, because }
    const missed: ObjectiveResult = { ...about, result: 'missed', reason: 'not-repaired' }
    // Only the length of the outage speaks against the procedure, and that is a time.
    return [weighMiss(missed, facts.host, outage, healed - outage.from)]
  })
}

/**
 * Whether the cluster was only waiting for an election when the healing began: a majority of nodes
 * was unsealed, and one of them became the leader before service returned.
 */
function awaitedElection({ history, timeline }: Facts, healed: number, served: number): boolean {
  const says = new Map<string, Operation['value']>()
  for (const { lane, key, value, call, end = call } of history) {
    if (lane === 'health' && end < healed) says.set(key, value)
  }
  const unsealed = [...says.keys()].filter((node) => {
    return says.get(node) === 'leader' || says.get(node) === 'standby'
  })
  const elected = timeline.leaders.filter(({ from }) => {
    return from > healed - ON_ITS_WAY_MS && from <= served
  })
  return unsealed.length > says.size / 2 && elected.some(({ node }) => unsealed.includes(node))
}

/**
 * Judges only the duration of the repair; `judgeRepairs` judges its effect. Without a witness the
 * result is inconclusive, because something else, such as Kubernetes, may have ended the fault.
 */
export function judgeRepairTime({ withinMs }: ObjectiveOf<'repair'>, facts: Facts): Judgement {
  const { timeline, events, scope } = facts
  const from = timeline.faults[0]?.issued
  const last = timeline.steps.findLast(
    (step) => from !== undefined && step.from >= from && step.from < scope.to,
  )
  if (from === undefined || last === undefined) return NO_FAULT
  const added = findAddedTime(facts, { from, to: last.to })
  const value = last.to - from + added.assumedMs
  const { assumedMs } = added
  const detail = describeSum(last.to - from, added)
  const about = { ...duration(value), detail, ...(assumedMs > 0 && { assumedMs }) }
  if (value <= withinMs && !findChecks(events, 'repair').some(({ at }) => isInside(scope, at))) {
    const because = `no witness confirmed that ${last.procedure} repaired the fault`
    return { result: 'inconclusive', reason: 'no-witness', ...about, because }
  }
  if (value <= withinMs && needsNoProcedure({ procedure: last.procedure, at: last.from }, facts)) {
    return { result: 'met', measured: 'by the platform', isInformational: true }
  }
  if (value <= withinMs) return requireStepDurations({ result: 'met', ...about }, added)
  const because = `the time runs from the fault until ${last.procedure} ended`
  const missed: Judgement = { result: 'missed', reason: 'slow-recovery', ...about, because }
  if (added.assumedMs >= withinMs) return missed
  return weighMiss(missed, facts.host, { from, to: last.to }, value - withinMs)
}

/**
 * Whether the cluster would have recovered without this procedure: the platform has ended each fault
 * that the procedure was to repair, the servers unseal themselves, most disks are left, and a node
 * with an empty disk joins by itself.
 */
export function needsNoProcedure(
  { procedure, at }: Pick<EventOf<'check'>, 'procedure' | 'at'>,
  { plan, events, timeline }: Facts,
): boolean {
  // A user's procedure is recorded under its file name, so match it by origin.
  const begun = timeline.steps.findLast((step) => {
    return (step.procedure === procedure || step.origin === 'user') && step.from <= at
  })
  const faults = timeline.faults.filter(({ issued, healed = Number.POSITIVE_INFINITY }) => {
    return begun !== undefined && issued < begun.from && healed > begun.from
  })
  if (faults.length === 0 || plan.cluster.seal === 'shamir') return false
  const destroyed = new Set(faults.flatMap(({ isFinal, nodes }) => (isFinal ? nodes : [])))
  if (destroyed.size > 0 && quoteWeaknesses('node-replacement:standby', plan.cluster)) return false
  const nodes = ofType(events, 'cluster').at(-1)?.nodes ?? []
  return faults.every(({ endsByItself }) => endsByItself) && destroyed.size < nodes.length / 2
}
