/** Finds the disaster of a watch in the states of its nodes, and measures it like that of a drill. */

import { seconds } from '../../lib/time.ts'
import type { Assessment } from '../../verdict/judge/judge.ts'
import { type Flaw, findFlaw, measure } from '../../verdict/judge/measure.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Disaster, Measurement } from '../../verdict/record/verdict.ts'
import { judgeLoss } from './loss.ts'
import { judgeOutages } from './outages.ts'
import type { WatchFacts } from './ring.ts'

/** The state of each listed node, from one change until the next. */
type Moment = { readonly at: number; readonly states: ReadonlyMap<string, string> }

/** Lists the disaster of a watch, if its nodes have shown one. A watch has at most one. */
export function measureDisasters(facts: WatchFacts, assessment: Assessment): readonly Disaster[] {
  const moments = listMoments(facts)
  const outages = { id: 'outage', kind: 'recovery', includesManualSteps: false } as const
  if (moments.some(isEmpty) || hasMoved(facts)) {
    const flaw = findFlaw(assessment)
    const rpo = measure((withinMs) => judgeLoss({ id: 'rpo', kind: 'rpo', withinMs }, facts), flaw)
    const rto = measure(
      (withinMs) => judgeOutages({ ...outages, withinMs }, facts),
      flaw ?? findMissingData(rpo),
    )
    return [{ kind: 'total-loss', rto, rpo }]
  }
  if (!hasLostOnlyLeader(moments, facts, assessment.timeline.watched.to)) return []
  const judge = (withinMs: number) =>
    judgeOutages({ ...outages, isFailover: true, withinMs }, facts)
  return [{ kind: 'leader-loss', failover: measure(judge, findFlaw(assessment)) }]
}

/** A node that has just come back is seen within this time. */
const MOVED_FOR_MS = seconds(5)

/** Whether other hosts, as in a second region, have served the clients while no listed node responded. */
export function hasMoved(facts: WatchFacts): boolean {
  const moments = listMoments(facts)
  return moments.some(({ at, states }, i) => {
    if (![...states.values()].every(isDown)) return false
    const to = moments[i + 1]?.at ?? Number.POSITIVE_INFINITY
    const served = facts.history.filter(
      ({ lane, outcome, call }) => lane === 'write' && outcome === 'ok' && call > at && call < to,
    )
    const [first] = served
    return served.some(({ call }) => first !== undefined && call - first.call >= MOVED_FOR_MS)
  })
}

/** A cluster that was only initialized again also serves requests. */
function findMissingData({
  result,
  because = 'the age of the restored data is unknown',
  explanation = [],
}: Measurement): Flaw | undefined {
  if (result !== 'inconclusive') return undefined
  return { result, reasons: ['not-tested'], because, explanation }
}

function listMoments({ plan, events }: WatchFacts): readonly Moment[] {
  const states = new Map<string, string>()
  return ofType(events, 'node')
    .map(({ at, node, state }) => ({ at, states: new Map(states.set(node, state)) }))
    .filter(({ states }) => states.size === plan.watch.nodes.length)
}

/** A proxy in front of a node responds with an error of its own when the node is down. */
const isDown = (state: string | undefined): boolean =>
  state === 'unreachable' || state === 'failing'

/** A sealed node has its data, and so does a node that serves. */
function isEmpty({ states }: Moment): boolean {
  const answering = [...states.values()].filter((state) => !isDown(state))
  return answering.length > 0 && answering.every((state) => state === 'uninitialized')
}

/**
 * Returns how long Raft needs at least to notice a dead leader: its heartbeat timeout, less one
 * heartbeat. A leader that is stopped or steps down hands over sooner.
 */
function computeShortestElectionMs({ setup = [] }: WatchFacts['plan']): number {
  const stated = setup.find(({ part }) => part === 'Raft multiplier')?.value
  return 900 * Number(stated ?? DEFAULT_MULTIPLIER)
}

const DEFAULT_MULTIPLIER = 5

/** Whether the leader went down, and an election followed while the other nodes were in service. */
function hasLostOnlyLeader(moments: readonly Moment[], facts: WatchFacts, endAt: number): boolean {
  const countIdle = ({ states }: Moment) =>
    [...states.values()].filter((state) => state !== 'leader' && state !== 'standby').length
  const hasLeader = ({ states }: Moment) => [...states.values()].includes('leader')
  return moments.some(({ at, states }, i) => {
    const wasLeader = (node: string) => moments[i - 1]?.states.get(node) === 'leader'
    const [lost] = [...states].find(([node, state]) => isDown(state) && wasLeader(node)) ?? []
    if (lost === undefined) return false
    const later = moments.slice(i)
    // A restarted node is sealed or a standby first. A leader that loads a snapshot only pauses.
    const returnedAs = later.map((each) => each.states.get(lost)).find((state) => !isDown(state))
    // A host that has lost its power is noticed only at a timeout.
    const lastSeen = facts.history.findLast(
      ({ lane, key, call, value }) =>
        lane === 'health' && key === lost && call < at && value === 'leader',
    )
    const electedAt = later.find(hasLeader)?.at ?? endAt
    return (
      returnedAs !== 'leader' &&
      electedAt - (lastSeen?.call ?? at) >= computeShortestElectionMs(facts.plan) &&
      later.every((each) => each.at > electedAt || countIdle(each) <= 1)
    )
  })
}
