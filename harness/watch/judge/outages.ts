/**
 * Judges the outages of a watch. A failed request may be caused by the watching host's network. So
 * the servers must confirm that a drill took place, and any outage without a 5xx response.
 */

import { count } from '../../lib/count.ts'
import { sum } from '../../lib/sum.ts'
import { formatMs } from '../../lib/time.ts'
import {
  FROM_THE_START,
  findBlips,
  groupOutages,
  listChanges,
  splitAtHolds,
} from '../../verdict/availability/groups.ts'
import { hasFailedCalls } from '../../verdict/availability/outages.ts'
import {
  compareRecovery,
  HOLD_MS,
  judgePauses,
  measureRecovery,
  type Recovery,
} from '../../verdict/availability/recovery.ts'
import { type Judgement, notTested, pickWorst } from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Operation } from '../../verdict/record/record.ts'
import { isRejected, type WatchOutage } from './probes.ts'
import type { WatchFacts } from './ring.ts'

/** How long after the end of an outage a server may confirm it. */
const CONFIRMED_WITHIN_MS = 5000

/** An outage, and when its failed requests that prove downtime were sent. */
type ProvenOutage = WatchOutage & {
  readonly isWitnessed: boolean
  readonly proofs: readonly number[]
}

/** Judges the outages. A watch is one incident, whose fault it knows only from the probes. */
export function judgeOutages(
  { withinMs, isFailover }: ObjectiveOf<'recovery'>,
  facts: WatchFacts,
): Judgement {
  const { plan, probes } = facts
  const witnesses = findWitnesses(facts)
  const recoveries = findRecoveries(addProofs(witnesses, isFailover, facts), isFailover, facts)
  const intervalMs = 1000 / plan.watch.perSecond
  // The fault is unknown, so a whole outage may lie between any two probes.
  const pauses = [{ from: 0, to: intervalMs }, ...probes.pauses]
  const unseen = judgePauses(
    { observer: 'the watch', intervalMs, pauses, describeInstant },
    withinMs,
  )
  const judged = recoveries.map((each) => judgeRecovery(each, withinMs, facts))
  const worst = pickWorst([...judged, unseen]) ?? unseen
  if (worst.result === 'missed') return worst
  const [first] = recoveries
  const firstWrite = facts.writes.acknowledged[0]
  if (plan.watch.isSandbox && first && first.outages[0].from < (firstWrite?.call ?? Infinity)) {
    const why = {
      because: 'the outage began before the watch, so its length is unknown',
      explanation: ['Start the watch before the fault'],
    }
    return notTested(why, `at least ${formatMs(first.low)}`)
  }
  if (!witnesses.some(({ isNewLeader }) => isNewLeader || !isFailover)) {
    const why = isFailover
      ? 'a failover was expected, but no server reported a new leader'
      : 'the watch saw no drill: no server reported an election, a sealed node or a restore'
    return notTested({ because: why, explanation: describeErrors(facts.history) }, 'not observed')
  }
  if (recoveries.length < 2 || worst.detail !== undefined) return worst
  const totalMs = sum(recoveries.map(({ high }) => high))
  return {
    ...worst,
    detail: `${count(recoveries.length, 'outage')}, at most ${formatMs(totalMs)} in all`,
  }
}

const describeInstant = (at: number): string => `${formatMs(at)} after the start of the watch`

/** Measures the recoveries that a limit judges, in order. */
function findRecoveries(
  all: readonly ProvenOutage[],
  isFailover: boolean | undefined,
  { probes, timeline }: WatchFacts,
): readonly Recovery<ProvenOutage>[] {
  // `findWatchEnding` reports an expired token. Earlier outages still count.
  const expiry = all.find(
    ({ isOpen, isHole, isWitnessed, failed }) =>
      isOpen && !isHole && !isWitnessed && failed.every(({ status }) => status === 403),
  )
  const outages = all.filter((each) => each !== expiry)
  // This host's network drops a request now and then, long before the drill or long after it.
  const blips = new Set(findBlips(outages).filter(({ isWitnessed }) => !isWitnessed))
  const ofIncident = outages.filter((each) => !blips.has(each))
  // Only the watch of a sandbox sees faults.
  const changes = [FROM_THE_START, ...listChanges(timeline)]
  const groups = isFailover
    ? splitAtHolds(outages, HOLD_MS)
    : [...groupOutages(ofIncident, changes), ...splitAtHolds([...blips], HOLD_MS)]
  const observation = { to: expiry?.from ?? probes.watched.to, holdMs: HOLD_MS }
  return groups
    .flatMap(({ outages: grouped }) => {
      // A hole before the first failure is only a pause.
      const start = grouped.findIndex(hasFailedCalls)
      const first = grouped[start]
      if (first === undefined) return []
      const proofs = grouped.flatMap((each) => each.proofs)
      const cause = { issued: first.lastGood, effective: proofs[0] ?? Number.POSITIVE_INFINITY }
      const own = [first, ...grouped.slice(start + 1)] as const
      return measureRecovery({ cause, outages: own, provenTo: proofs.at(-1) }, observation)
    })
    .sort((a, b) => a.from - b.from)
}

function addProofs(
  witnesses: readonly Witness[],
  isFailover: boolean | undefined,
  { probes, events }: WatchFacts,
): readonly ProvenOutage[] {
  const failing = probes.outages.filter(hasFailedCalls)
  // A server's report that arrives after the next outage has begun confirms that next outage.
  const nextFailureAt = new Map(failing.map((each, i) => [each, failing[i + 1]?.from]))
  const nodes = [...Map.groupBy(ofType(events, 'node'), ({ node }) => node).values()]
  const listStates = ({ call }: Operation) =>
    nodes.flatMap((all) => all.findLast(({ at }) => at <= call)?.state ?? [])
  return probes.outages.map((outage) => {
    const { lastGood, to, isOpen, isHole, failed } = outage
    const deadline = Math.min(to + CONFIRMED_WITHIN_MS, nextFailureAt.get(outage) ?? Infinity)
    const isWitnessed = !isHole && witnesses.some(({ at }) => at >= lastGood && at < deadline)
    const proofs = failed
      .filter((each) => provesOutage(each, listStates(each), { isFailover, isOpen, isWitnessed }))
      .map(({ call }) => call)
    return { ...outage, isWitnessed, proofs }
  })
}

type Witness = { readonly at: number; readonly isNewLeader?: boolean }

/** The states that only a server itself can report, apart from `leader` and `standby`. */
const NOT_SERVING = ['sealed', 'uninitialized', 'removed']

/** Finds the server reports (witnesses) that confirm an election, a sealed node or a restore. */
function findWitnesses({
  plan,
  probes,
  events,
  history,
  writes: { rollbacks },
}: WatchFacts): readonly Witness[] {
  const states = ofType(events, 'node')
  const leaders = states.filter(({ state }) => state === 'leader')
  return [
    ...ofType(events, 'leader').map(({ at, change }) => ({
      at,
      isNewLeader: change === 'replaced',
    })),
    ...leaders
      .filter(({ node }, i) => node !== (leaders[i - 1]?.node ?? node))
      .map(({ at }) => ({ at, isNewLeader: true })),
    ...states.filter(({ state }) => NOT_SERVING.includes(state)),
    // No network lies between a watch and the sandbox, so a failed request needs no confirmation.
    ...probes.outages.flatMap(({ failed: [first] }) =>
      plan.watch.isSandbox && first ? { at: first.call } : [],
    ),
    // These are Vault's "sealed" and "no active node" errors. A proxy's 5xx is `unknown`.
    ...history
      .filter((request) => request.outcome === 'refused' && isServerError(request))
      .map(({ call }) => ({ at: call })),
    // Only a lower version number proves a restore. A missing secret may just have been deleted.
    ...rollbacks.filter(({ hasOldVersion }) => hasOldVersion).map(({ seenAt }) => ({ at: seenAt })),
    ...ofType(events, 'canary').filter(({ nextBy }) => nextBy !== undefined),
  ]
}

const isServerError = ({ status }: Operation): boolean => status !== undefined && status >= 500

type OutageContext = Readonly<Record<'isFailover' | 'isOpen' | 'isWitnessed', boolean | undefined>>

/**
 * Decides whether a failed request shows that the cluster was down, and not only this client.
 * @param states the state of each listed node when the request was sent
 */
function provesOutage(request: Operation, states: readonly string[], context: OutageContext) {
  const { isFailover, isOpen, isWitnessed } = context
  if (isRejected(request)) return false
  const hasContact = states.some((state) => state !== 'unreachable' && state !== 'failing')
  // Most nodes survive a failover. If none of them responds, this host has lost its network.
  if (isFailover && states.length > 0 && !hasContact && request.status === undefined) return false
  if (isWitnessed || isServerError(request)) return true
  // Without a leader, a TCP load balancer closes connections, and no request gets a status.
  return isOpen && hasContact && !states.includes('leader')
}

/** Compares a recovery with its limit. Only the failures that prove downtime can miss it. */
function judgeRecovery(
  recovery: Recovery<ProvenOutage>,
  withinMs: number,
  { history }: WatchFacts,
): Judgement {
  const { low, high, isOver } = recovery
  const outages = recovery.outages.filter(hasFailedCalls)
  const failed = outages.flatMap((each) => each.failed)
  const begun = recovery.outages[0].from
  const ended = failed.at(-1)?.call ?? begun
  const [errors] = describeErrors(history.filter(({ call }) => call >= begun && call <= ended))
  const when = describeInstant(begun)
  const parts = splitAtHolds(outages, HOLD_MS).length
  const several = `the time runs from the first of ${parts} outages to the last, because a watch measures one incident. Start a new watch for each drill`
  const explanation = parts > 1 ? [several] : []
  const hole = recovery.outages.find(({ isHole }) => isHole)
  const paused = hole ? [`the watch also paused, starting ${describeInstant(hole.from)}`] : []
  const missed = {
    because: `the outage began ${when}`,
    explanation: [...(errors === undefined ? [] : [errors]), ...explanation],
  }
  const span = isOver ? `for up to ${formatMs(high)}` : 'until the end of the watch'
  const proven =
    low > 0
      ? `These errors prove only ${formatMs(low)} of downtime`
      : 'These errors do not prove that Vault itself was down'
  const because = `errors began ${when}, and continued ${span}: ${errors}. ${proven}, so it is unknown whether the limit was met`
  const doubts = [...explanation, ...paused]
  const unclear = { because, ...(doubts.length > 0 && { explanation: doubts }) }
  const isPartial = outages.length > 1 || failed.some(isRejected)
  return {
    ...compareRecovery(recovery, withinMs, missed, unclear),
    ...(isPartial && { detail: errors }),
  }
}

/** Describes the error rate of probes and their most frequent error. It is empty if none failed. */
export function describeErrors(requests: readonly Operation[]): readonly string[] {
  // A probe ends with its write, or with a read that fails.
  const probes = requests.filter(
    ({ f, outcome, end }) =>
      end !== undefined && (f === 'write' || (f === 'read' && outcome !== 'ok')),
  )
  const failed = probes.filter(({ outcome }) => outcome !== 'ok' && outcome !== 'conflict')
  const byError = Map.groupBy(failed, ({ error, status }) => error ?? `HTTP ${status}`)
  const [commonest] = [...byError].toSorted(([, a], [, b]) => b.length - a.length)
  if (commonest === undefined) return []
  const percent = Number(((100 * failed.length) / probes.length).toPrecision(2))
  return [
    `${failed.length} of ${count(probes.length, 'probe')} failed (${percent} %), most often with "${commonest[0]}"`,
  ]
}
