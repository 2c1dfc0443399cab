import { findStalls, isDuring } from '../../drill/judge/busy-host.ts'
import type { Facts } from '../../drill/judge/facts.ts'
import { formatMs } from '../../lib/time.ts'
import type { EventOf } from '../record/record.ts'
import type { Reason } from '../record/verdict.ts'
import { ofType, startOf } from './timeline.ts'

/** Why a run does not pass: a code for programs, and a sentence for the user. */
export type Finding = { readonly reason: Reason; readonly because: string }

/** Why a scenario did not run to its end. */
export type Ending = Finding & {
  readonly result: 'failed' | 'error' | 'inconclusive'
  /** Of the error event, where there is one. */
  readonly kind?: EventOf<'error'>['kind']
  /** It came after data was read back, so it explains nothing that the clients saw. */
  readonly isLate?: boolean
}

/** The clients finish their requests before they end, which takes at most 5 s. */
const SILENCE_MS = 10_000

/** Why the scenario did not come to its end, and whose fault that was. `undefined`: it did. */
export function endingOf(facts: Facts): Ending | undefined {
  const { plan, events, history, timeline, dataLosses } = facts
  const all = ofType(events, 'error')
  const ofInput = all.find(({ blame }) => blame === 'input')
  if (ofInput !== undefined) {
    return { result: 'error', reason: 'wrong-input', because: ofInput.message }
  }
  const errors = all.filter(({ blame }) => blame !== 'stopped')
  const stop = all.find(({ blame }) => blame === 'stopped')
  // Stopping a run does not take back a failure that came before.
  if (stop !== undefined && all[0]?.blame !== 'cluster') {
    return { result: 'inconclusive', reason: 'stopped', because: stop.message }
  }
  const isLate = (at: number) =>
    history.some(({ lane, outcome, call }) => lane === 'read-back' && outcome === 'ok' && call < at)
  // After the cluster has failed, commands of the harness may hang on it too.
  const ofHarness = errors.find(({ at, blame, kind }, i) => {
    return blame !== 'cluster' && (i === 0 || (kind !== 'timeout' && !isLate(at)))
  })
  if (ofHarness !== undefined) {
    const { at, kind, message: because } = ofHarness
    return { result: 'error', reason: 'harness-error', kind, isLate: isLate(at), because }
  }
  if (plan.watch !== undefined) return findWatchEnding(facts)
  const last = history.filter(({ lane }) => lane === 'write' || lane === 'read').slice(-20)
  const isRefused = last.length > 0 && last.every(({ status }) => status === 403)
  if (isRefused && dataLosses.length === 0) {
    const because = "the clients' token was refused until the end"
    // A procedure may have revoked it, or left an empty cluster.
    if (timeline.steps.length > 0 && errors.length === 0) {
      return {
        result: 'failed',
        reason: 'token-refused',
        because: `after the procedure, ${because}`,
      }
    }
    if (timeline.steps.length === 0) return { result: 'error', reason: 'token-refused', because }
  }
  const stopped = startOf(timeline, 'read-back') ?? timeline.phases.at(-1)?.to ?? 0
  if (plan.clients.write > 0 && stopped - timeline.watched.to > SILENCE_MS) {
    const because = `the clients sent nothing in the last ${formatMs(stopped - timeline.watched.to)} before they were stopped`
    return { result: 'error', reason: 'clients-silent', because }
  }
  const [error] = errors
  if (error !== undefined) {
    const { at, kind, message } = error
    const { faults, steps, restarts } = timeline
    if (kind === 'assertion' || kind === 'postcondition') {
      return { result: 'failed', reason: 'check', kind, because: message }
    }
    if (kind !== 'timeout' && hasStallCostLeader(facts, at)) {
      const because = `the host stood still, the cluster lost its leader, and then: ${message}`
      return { result: 'inconclusive', reason: 'busy-host', kind, because }
    }
    const isTried =
      kind === 'step-failed' ||
      faults.some(({ issued }) => issued < at) ||
      // When a procedure leaves the cluster broken, the drill waits in vain.
      steps.some(({ outcome }) => outcome === 'failed' || kind === 'timeout') ||
      restarts.length > 0
    if (isTried) return { result: 'failed', reason: 'cluster-error', kind, because: message }
    const because = `the run failed before any fault was injected: ${message}`
    return { result: 'error', reason: 'bad-start', kind, because }
  }
  if (startOf(timeline, 'end') !== undefined) return undefined
  return { result: 'error', reason: 'no-end', because: 'the process that ran the scenario died' }
}

/** A correct command fails during an election that the host has caused. */
function hasStallCostLeader(facts: Facts, at: number): boolean {
  const { outages, faults } = facts.timeline
  const stalls = findStalls(facts).filter((stall) => isDuring([stall], at))
  if (faults.some(({ issued }) => isDuring(stalls, issued))) return false
  return outages.some(({ from, hasErrors }) => hasErrors && from < at && isDuring(stalls, from))
}

/** A watch that ended early is judged by what it recorded. It can fail, but it cannot pass. */
function findWatchEnding({ history, timeline }: Facts): Ending | undefined {
  if (startOf(timeline, 'end') === undefined) {
    const because = `the watch was killed after ${formatMs(timeline.watched.to)}, so its last writes were not read back`
    return { result: 'inconclusive', reason: 'short-watch', because }
  }
  if (history.findLast(({ f }) => f !== 'health')?.status !== 403) return undefined
  // An empty cluster refuses the token too, and so does one that has lost it in a restore.
  const because =
    'the token was refused until the end. It may have expired, or be newer than the backup'
  return { result: 'inconclusive', reason: 'token-refused', because }
}
