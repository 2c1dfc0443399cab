import type { Explained } from '../../lib/sentence.ts'
import { findChecks, ofType } from '../record/find-events.ts'
import type { RunRecord } from '../record/read-record.ts'
import type { EventOf } from '../record/record.ts'
import type { Timeline } from '../record/verdict.ts'
import { explainCheck } from './checks.ts'
import type { Objection } from './judgement.ts'
import { findPhaseStart } from './timeline.ts'

/** Why a scenario did not run to its end. */
export type Ending = Objection & {
  readonly result: 'failed' | 'error' | 'inconclusive'
  /** The kind of the error that ended the run, if any. */
  readonly kind?: EventOf<'error'>['kind']
  /** The error that ended the run, if any. */
  readonly error?: EventOf<'error'>
  /** The error came after the data was read back, so it cannot have affected the measurements. */
  readonly isLate?: boolean
  /** A wait ran out on a busy host. */
  readonly wasHostBusy?: true
}

/** Finds an ending that is not the cluster's fault: storage, wrong input, a stop, or the harness. */
export function findInterruption({ events, history }: RunRecord): Ending | undefined {
  const all = ofType(events, 'error')
  const ofStorage = findStorageFailure(events)
  if (ofStorage !== undefined) return ofStorage
  const ofInput = all.find(({ blame }) => blame === 'input')
  if (ofInput !== undefined) {
    return { result: 'error', reason: 'wrong-input', ...explainEvent(ofInput), error: ofInput }
  }
  const errors = all.filter(({ blame }) => blame !== 'stopped')
  const stop = all.find(({ blame }) => blame === 'stopped')
  // A stopped run is inconclusive, unless the cluster had already failed.
  if (stop !== undefined && all[0]?.blame !== 'cluster') {
    return { result: 'inconclusive', reason: 'stopped', ...explainEvent(stop) }
  }
  const isLate = (at: number) =>
    history.some(({ lane, outcome, call }) => lane === 'read-back' && outcome === 'ok' && call < at)
  // Do not blame the harness for a timeout after an earlier error: a broken cluster causes those.
  const ofHarness = errors.find(({ at, blame, kind }, i) => {
    return blame !== 'cluster' && (i === 0 || (kind !== 'timeout' && !isLate(at)))
  })
  if (ofHarness === undefined) return undefined
  const { at, kind } = ofHarness
  return {
    result: 'error',
    reason: 'harness-error',
    kind,
    isLate: isLate(at),
    ...explainEvent(ofHarness),
    error: ofHarness,
  }
}

/**
 * A full disk can also break the cluster or a procedure, so it explains each error that comes with
 * it. If only the logs were lost, the record is complete, and a failure in it stands.
 */
function findStorageFailure(events: RunRecord['events']): Ending | undefined {
  const errors = ofType(events, 'error')
  const error = errors.find(({ kind }) => kind === 'storage')
  if (error === undefined) return undefined
  const isLate = ofType(events, 'phase').some(
    ({ name, at }) => name === 'collect' && at <= error.at,
  )
  if (isLate && error !== errors[0]) return undefined
  return { result: 'error', reason: 'storage-error', isLate, ...explainEvent(error), error }
}

/** Returns the reason that an error gives. */
export const explainEvent = ({ message, explanation }: EventOf<'error'>): Explained => ({
  because: message,
  explanation,
})

/** Returns the first error that is not a stop request. */
export const findFirstError = ({ events }: RunRecord): EventOf<'error'> | undefined =>
  ofType(events, 'error').find(({ blame }) => blame !== 'stopped')

/**
 * Finds why a run without an interruption ended early. Returns `undefined` if it completed.
 * @param configFile the user's file with which the servers run, if there is one
 */
export function findFailure(
  record: RunRecord,
  timeline: Timeline,
  configFile?: string,
): Ending | undefined {
  const error = findFirstError(record)
  if (error !== undefined) {
    const { at, kind } = error
    const why = { ...explainEvent(error), error }
    const { faults, steps, restarts } = timeline
    if (kind === 'unsteady') {
      return { result: 'inconclusive', reason: 'early-outage', kind, ...why }
    }
    const [check] = findChecks(record.events, 'postcondition', 'missed')
    if (kind === 'postcondition' && check !== undefined) {
      return { result: 'failed', reason: 'check', kind, ...explainCheck(check) }
    }
    if (kind === 'assertion' || kind === 'postcondition') {
      return { result: 'failed', reason: 'check', kind, ...why }
    }
    const isTried =
      kind === 'step-failed' ||
      error.isOfUserCode ||
      faults.some(({ issued }) => issued < at) ||
      // A timeout after a procedure means that the procedure left the cluster broken.
      steps.some(({ outcome }) => outcome === 'failed' || kind === 'timeout') ||
      restarts.length > 0
    if (isTried) return { result: 'failed', reason: 'cluster-error', kind, ...why }
    const settings = configFile ? `, on servers with the settings of ${configFile}` : ''
    const when = `the run failed before any fault was injected${settings}`
    const explanation = [...(why.explanation ?? []), when]
    return { result: 'error', reason: 'bad-start', kind, ...why, explanation }
  }
  if (findPhaseStart(timeline, 'end') !== undefined) return undefined
  return { result: 'error', reason: 'no-end', because: 'the process that ran the scenario died' }
}
