import { formatMs } from '../../lib/time.ts'
import {
  type Ending,
  findFailure,
  findFirstError,
  findInterruption,
} from '../../verdict/judge/ending.ts'
import { weighTimeout } from '../../verdict/judge/noise.ts'
import { findPhaseStart } from '../../verdict/judge/timeline.ts'
import { findChecks } from '../../verdict/record/find-events.ts'
import type { Facts } from './facts.ts'

/** The clients finish their requests before they end, which takes at most 5 s. */
const SILENCE_MS = 10_000

/** Finds why a scenario ended early, and who is to blame. Returns `undefined` if it completed. */
export const findDrillEnding = (facts: Facts): Ending | undefined =>
  findInterruption(facts) ?? findClientFailure(facts) ?? findClusterFailure(facts)

function findClientFailure(facts: Facts): Ending | undefined {
  const { plan, history, timeline, dataLosses } = facts
  const last = history.filter(({ lane }) => lane === 'write' || lane === 'read').slice(-20)
  const isRefused = last.length > 0 && last.every(({ status }) => status === 403)
  if (isRefused && dataLosses.length === 0) {
    const because = "Vault kept refusing the token of the drill's clients (HTTP 403)"
    // A procedure may have revoked the token, or left an empty cluster.
    if (timeline.steps.length > 0 && findFirstError(facts) === undefined) {
      const afterwards = `after the procedure, ${because}`
      return { result: 'failed', reason: 'token-refused', because: afterwards }
    }
    if (timeline.steps.length === 0) return { result: 'error', reason: 'token-refused', because }
  }
  const stopped = findPhaseStart(timeline, 'read-back') ?? timeline.phases.at(-1)?.to
  if (
    plan.clients.write > 0 &&
    stopped !== undefined &&
    stopped - timeline.watched.to > SILENCE_MS
  ) {
    const because = `the drill's clients sent nothing in the last ${formatMs(stopped - timeline.watched.to)} before they were stopped, so an outage could have gone unseen`
    return { result: 'error', reason: 'clients-silent', because }
  }
  return undefined
}

/** A wait that ran out is a missed time. A wrong state or a failed command never depends on noise. */
function findClusterFailure(facts: Facts): Ending | undefined {
  const { events, host, timeline } = facts
  const ending = findFailure(facts, timeline, facts.plan.cluster.config?.file)
  const error = findFirstError(facts)
  if (ending === undefined || error === undefined) return ending
  const [check] = findChecks(events, 'postcondition', 'missed')
  const { at: to, waitedMs } = (error.kind === 'postcondition' && check) || error
  if (waitedMs !== undefined) return weighTimeout(ending, host, { from: to - waitedMs, to })
  const phase = timeline.phases.findLast(({ from }) => from < to)
  if (error.kind !== 'timeout' || phase === undefined) return ending
  return weighTimeout(ending, host, { from: phase.from, to })
}
