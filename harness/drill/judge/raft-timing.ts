/** Checks that the servers had the project's Raft timing when a measured incident began. */

import { findSettlingTime } from '../../cluster/raft-timing.decide.ts'
import { formatMs } from '../../lib/time.ts'
import type { Caveat } from '../../verdict/caveats.ts'
import type { Doubt } from '../../verdict/judge/doubts.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { predates } from '../../verdict/record/format.ts'
import type { EventOf } from '../../verdict/record/record.ts'
import type { Facts } from './facts.ts'
import { findPeriod } from './periods.ts'

type Recorded = EventOf<'raft-timing'>

/** Returns a doubt for each step whose time was measured with another or an unknown timing. */
export function findTimingDoubts(facts: Facts): readonly Doubt[] {
  const { plan, events } = facts
  if (predates(plan, 'raft-timing')) return []
  return listTimedSteps(facts).flatMap(({ step, timesRecovery }): Doubt[] => {
    const recorded = ofType(events, 'raft-timing').find((each) => each.step === step)
    const explanation = recorded
      ? listDeviations(recorded, timesRecovery, facts)
      : ['the timing of the servers was not recorded']
    if (explanation.length === 0) return []
    const because = "the record does not show that each server had the project's Raft timing"
    return [{ reason: 'raft-timing', because, explanation, about: 'met' }]
  })
}

/** Says that a record is too old for {@link findTimingDoubts}. */
export const listTimingCaveats = (facts: Facts): readonly Caveat[] =>
  predates(facts.plan, 'raft-timing') && listTimedSteps(facts).length > 0
    ? [{ code: 'older-format', check: 'raft-timing' }]
    : []

/** Lists the steps with a fault and a measured time. A quick run claims no time of the project. */
function listTimedSteps({ plan, timeline }: Facts) {
  if (plan.quick) return []
  const steps = new Set(timeline.faults.map(({ issued }) => findPeriod(timeline, issued)?.step))
  return [...steps].flatMap((step) => {
    const kinds = plan.objectives.filter((it) => (it.step ?? step) === step).map(({ kind }) => kind)
    const timesRecovery = kinds.includes('recovery')
    return timesRecovery || kinds.includes('repair') ? { step, timesRecovery } : []
  })
}

/** @param timesRecovery only a recovery depends on how soon a server misses its leader */
function listDeviations({ at, servers }: Recorded, timesRecovery: boolean, facts: Facts): string[] {
  const { raftMultiplier = 1 } = facts.plan.cluster
  const [taken] = ofType(facts.events, 'cluster')
  return (taken?.nodes ?? []).flatMap((node) => {
    const server = servers.find((each) => each.node === node)
    if (server === undefined) return timesRecovery ? `${node} was not running` : []
    const { ageMs, reloadAgeMs, heartbeatMs, leaseMs } = server
    const startedAt = at - ageMs
    const reloadedAt = reloadAgeMs === undefined ? undefined : at - reloadAgeMs
    const settlesAt = findSettlingTime({ startedAt, reloadedAt, heartbeatMs }, raftMultiplier)
    if (timesRecovery && settlesAt > at)
      return `${node} still had the tripled timeouts of its start`
    // A scenario may restart or reload a server with a timing of its own.
    if ((reloadedAt ?? startedAt) > (taken?.at ?? at)) return []
    if (heartbeatMs === undefined || leaseMs === undefined) {
      return `the log of ${node} does not state its timing`
    }
    if (heartbeatMs === 1000 * raftMultiplier && leaseMs === 500 * raftMultiplier) return []
    const had = `a heartbeat timeout of ${formatMs(heartbeatMs)} and a lease of ${formatMs(leaseMs)}`
    return `${node} had ${had}, although performance_multiplier is ${raftMultiplier}`
  })
}
