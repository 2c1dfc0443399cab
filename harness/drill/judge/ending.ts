import { formatMs } from '../../lib/time.ts'
import {
  type Ending,
  findFailure,
  findFirstError,
  findInterruption,
} from '../../verdict/judge/ending.ts'
import { findPhaseStart } from '../../verdict/judge/timeline.ts'
import { findStalls, isDuring } from './busy-host.ts'
import type { Facts } from './facts.ts'

/** The clients finish their requests before they end, which takes at most 5 s. */
const SILENCE_MS = 10_000

/** Finds why a scenario ended early, and who is to blame. Returns `undefined` if it completed. */
export const findDrillEnding = (facts: Facts): Ending | undefined =>
  findInterruption(facts) ??
  findClientFailure(facts) ??
  findStallFailure(facts) ??
  findFailure(facts, facts.timeline)

function findClientFailure(facts: Facts): Ending | undefined {
  const { plan, history, timeline, dataLosses } = facts
  const last = history.filter(({ lane }) => lane === 'write' || lane === 'read').slice(-20)
  const isRefused = last.length > 0 && last.every(({ status }) => status === 403)
  if (isRefused && dataLosses.length === 0) {
    const because = "the clients' token was refused until the end"
    // A procedure may have revoked the token, or left an empty cluster.
    if (timeline.steps.length > 0 && findFirstError(facts) === undefined) {
      const afterwards = `after the procedure, ${because}`
      return { result: 'failed', reason: 'token-refused', because: afterwards }
    }
    if (timeline.steps.length === 0) return { result: 'error', reason: 'token-refused', because }
  }
  const stopped = findPhaseStart(timeline, 'read-back') ?? timeline.phases.at(-1)?.to ?? 0
  if (plan.clients.write > 0 && stopped - timeline.watched.to > SILENCE_MS) {
    const because = `the clients sent nothing in the last ${formatMs(stopped - timeline.watched.to)} before they were stopped`
    return { result: 'error', reason: 'clients-silent', because }
  }
  return undefined
}

function findStallFailure(facts: Facts): Ending | undefined {
  const error = findFirstError(facts)
  const isCommandError = error?.kind === 'step-failed' || error?.kind === 'other'
  if (!isCommandError || !hasStallCostLeader(facts, error.at)) return undefined
  const because = `the host stalled, the cluster lost its leader, and then: ${error.message}`
  return { result: 'inconclusive', reason: 'busy-host', kind: error.kind, because }
}

/** Whether a host stall caused an election, during which even a correct command fails. */
function hasStallCostLeader(facts: Facts, at: number): boolean {
  const { outages, faults } = facts.timeline
  const stalls = findStalls(facts).filter((stall) => isDuring([stall], at))
  if (faults.some(({ issued }) => isDuring(stalls, issued))) return false
  return outages.some(({ from, hasErrors }) => hasErrors && from < at && isDuring(stalls, from))
}
