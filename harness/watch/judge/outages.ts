/**
 * Judges the outages of a watch. A failed request may be caused by the watching host's network. So
 * the servers must confirm that a drill took place, and any outage without a 5xx response.
 */

import { count } from '../../lib/count.ts'
import { findMax } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import {
  compareWithLimit,
  duration,
  type Judgement,
  notTested,
  pickWorst,
  unended,
} from '../../verdict/judge/judgement.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { ObjectiveOf } from '../../verdict/record/objectives.ts'
import type { Operation } from '../../verdict/record/record.ts'
import { type Gap, isRejected, type WatchFacts } from './ring.ts'

/** The failure-free time that ends an incident, and how late a server may confirm an outage. */
const SETTLED_MS = 5000

/** Judges the outages. Each is measured from its own start, as the fault's time is unknown. */
export function judgeOutages(
  { withinMs, isFailover }: ObjectiveOf<'recovery'>,
  facts: WatchFacts,
): Judgement {
  const { plan, gaps } = facts
  const witnesses = findWitnesses(facts)
  const failing = gaps.filter(({ failed }) => failed.length > 0)
  // A server's report that arrives after the next outage has begun confirms that next outage.
  const nextFailureAt = new Map(failing.map((gap, i) => [gap, failing[i + 1]?.failed[0]?.call]))
  const isWitnessed = (gap: Gap) => {
    const deadline = Math.min(gap.to + SETTLED_MS, nextFailureAt.get(gap) ?? Infinity)
    return witnesses.some(({ at }) => at >= gap.from && at < deadline)
  }
  const nodes = [...Map.groupBy(ofType(facts.events, 'node'), ({ node }) => node).values()]
  const listStates = ({ call }: Operation) =>
    nodes.flatMap((all) => all.findLast(({ at }) => at <= call)?.state ?? [])
  const measureProvenMs = (gap: Gap) => {
    const context = { isFailover, isOpen: gap.isOpen, isWitnessed: isWitnessed(gap) }
    const proofs = gap.failed.filter((each) => provesOutage(each, listStates(each), context))
    return measureLongestRunMs(proofs)
  }
  // `findWatchEnding` reports an expired token. Earlier outages still count.
  const isExpiry = (gap: Gap) =>
    gap.isOpen && !isWitnessed(gap) && gap.failed.every(({ status }) => status === 403)
  const outages = groupGaps(failing.filter((gap) => !isExpiry(gap)))
  const pauses = gaps.filter(({ failed }) => failed.length === 0).map((gap) => [gap])
  const unseen = { from: 0, to: 1000 / plan.watch.perSecond, failed: [], isOpen: false }
  const worst = pickWorst(
    [[unseen], ...outages, ...pauses].map((parts) =>
      judgeIncident(parts, findMax(parts.map(measureProvenMs)), withinMs, facts),
    ),
  ) as Judgement
  if (worst.result === 'missed') return worst
  const [first] = failing
  const firstWrite = facts.writes.acknowledged[0]
  if (
    plan.watch.isSandbox &&
    first &&
    (first.failed[0]?.call ?? 0) < (firstWrite?.call ?? Infinity)
  ) {
    const why = {
      because: 'the outage began before the watch, so its length is unknown',
      explanation: ['Start the watch before the fault'],
    }
    return notTested(why, `at least ${formatMs(measureProvenMs(first))}`)
  }
  if (!witnesses.some(({ isNewLeader }) => isNewLeader || !isFailover)) {
    const why = isFailover
      ? 'a failover was expected, but no server reported a new leader'
      : 'the watch saw no drill: no server reported an election, a sealed node or a restore'
    return notTested({ because: why, explanation: describeErrors(facts.history) }, 'not observed')
  }
  if (outages.length < 2 || worst.detail !== undefined) return worst
  const totalMs = outages.flat().reduce((sum, { from, to }) => sum + to - from, 0)
  return {
    ...worst,
    detail: `${count(outages.length, 'outage')}, at most ${formatMs(totalMs)} in all`,
  }
}

type Witness = { readonly at: number; readonly isNewLeader?: boolean }

/** The states that only a server itself can report, apart from `leader` and `standby`. */
const NOT_SERVING = ['sealed', 'uninitialized', 'removed']

/** Finds the server reports (witnesses) that confirm an election, a sealed node or a restore. */
function findWitnesses({
  plan,
  gaps,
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
    ...gaps.flatMap(({ failed: [first] }) =>
      plan.watch.isSandbox && first ? { at: first.call } : [],
    ),
    // These are Vault's "sealed" and "no active node" errors. A proxy's 5xx is `unknown`.
    ...history
      .filter(({ outcome, status = 0 }) => outcome === 'refused' && status >= 500)
      .map(({ call }) => ({ at: call })),
    // Only a lower version number proves a restore. A missing secret may just have been deleted.
    ...rollbacks.filter(({ hasOldVersion }) => hasOldVersion).map(({ seenAt }) => ({ at: seenAt })),
    ...ofType(events, 'canary').filter(({ nextBy }) => nextBy !== undefined),
  ]
}

type GapContext = Readonly<Record<'isFailover' | 'isOpen' | 'isWitnessed', boolean | undefined>>

/**
 * Decides whether a failed request shows that the cluster was down, and not only this client.
 * @param states the state of each listed node when the request was sent
 */
function provesOutage(request: Operation, states: readonly string[], context: GapContext) {
  const { isFailover, isOpen, isWitnessed } = context
  if (isRejected(request)) return false
  const hasContact = states.some((state) => state !== 'unreachable' && state !== 'failing')
  // Most nodes survive a failover. If none of them responds, this host has lost its network.
  if (isFailover && states.length > 0 && !hasContact && request.status === undefined) return false
  if (isWitnessed || (request.status ?? 0) >= 500) return true
  // Without a leader, a TCP load balancer closes connections, and no request gets a status.
  return isOpen && hasContact && !states.includes('leader')
}

/** Measures the longest series of failed requests. A pause of this host ends a series. */
function measureLongestRunMs(failed: readonly Operation[]): number {
  let [from = 0, longest] = [failed[0]?.call, 0]
  for (const [i, { call }] of failed.entries()) {
    if (call - (failed[i - 1]?.call ?? call) > SETTLED_MS) from = call
    longest = Math.max(longest, call - from)
  }
  return longest
}

/** Groups gaps into incidents: a few successful probes between failures are no recovery. */
function groupGaps(gaps: readonly Gap[]): readonly (readonly Gap[])[] {
  const incidents: Gap[][] = []
  for (const gap of gaps) {
    const [previous, first] = [incidents.at(-1)?.at(-1), gap.failed[0]]
    const continues = previous && first && first.call - previous.to < SETTLED_MS
    if (continues) incidents.at(-1)?.push(gap)
    else incidents.push([gap])
  }
  return incidents
}

/**
 * Judges one incident. It passes if its whole length is within the limit, and fails only if the
 * proven downtime exceeds the limit.
 * @param low the longest proven downtime in the incident, in milliseconds
 */
function judgeIncident(
  parts: readonly Gap[],
  low: number,
  withinMs: number,
  { history }: WatchFacts,
): Judgement {
  const [{ from, failed }, { to, isOpen }] = [parts[0], parts.at(-1)] as [Gap, Gap]
  const high = to - from
  const when = `${formatMs(failed[0]?.call ?? from)} after the start of the watch`
  if (failed.length === 0) {
    const about = { ...duration(high, low), measured: `no outage longer than ${formatMs(high)}` }
    if (high <= withinMs) return { result: 'met', ...about }
    const because = `no probe was completed for ${formatMs(high)}, beginning ${when}, so an outage could have gone unseen`
    return { result: 'inconclusive', reason: 'limit-inside', ...about, because }
  }
  const [begun = from, ended = to] = [failed[0]?.call, parts.at(-1)?.failed.at(-1)?.call]
  const [errors] = describeErrors(history.filter(({ call }) => call >= begun && call <= ended))
  const isPartial = parts.length > 1 || failed.some(isRejected)
  const about = {
    ...(isOpen ? unended(low) : duration(high, low)),
    ...(isPartial && { detail: errors }),
  }
  const miss = {
    reason: isOpen ? 'no-recovery' : 'slow-recovery',
    because: `the outage began ${when}`,
    explanation: errors === undefined ? [] : [errors],
  } as const
  const span = isOpen ? 'until the watch ended' : `for up to ${formatMs(high)}`
  const proven =
    low > 0
      ? `These errors prove only ${formatMs(low)} of continuous downtime`
      : 'These errors do not prove that Vault itself was down'
  const because = `errors began ${when}, and continued ${span}: ${errors}. ${proven}, so it is unknown whether the limit was met`
  return {
    ...about,
    ...compareWithLimit([low, isOpen ? undefined : high], withinMs, miss, { because }),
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
