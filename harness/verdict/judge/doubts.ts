import { findMax, findMin } from '../../lib/extremes.ts'
import { formatMs } from '../../lib/time.ts'
import { ofType } from '../record/find-events.ts'
import type { RunRecord } from '../record/read-record.ts'
import type { Objection } from './judgement.ts'

/** A reason not to believe a result. */
export type Doubt = Objection & {
  /**
   * Which results are in doubt: only the `met` objectives, because too little was observed, or
   * `all` results, because of outside interference.
   */
  readonly about: 'met' | 'all'
}

/** Lists the doubts that the run itself recorded as events. */
export const listRecordedDoubts = ({ events }: RunRecord): Doubt[] =>
  ofType(events, 'doubt').map(({ kind, text, explanation }) => {
    const isForeign = kind === 'interference' || kind === 'fault-ended'
    return { reason: kind, because: text, explanation, about: isForeign ? 'all' : 'met' }
  })

/** Detects a suspended host: its monotonic clock stops, while a remote cluster keeps running. */
export function findSuspension(record: RunRecord): readonly Doubt[] {
  const consequence = 'the host may have been suspended, and nothing was measured during that time'
  return findClockJump(record, 2000, consequence)
}

/** Returns a doubt if the wall clock and the monotonic clock drift apart by more than `atMostMs`. */
export function findClockJump(
  { events }: RunRecord,
  atMostMs: number,
  consequence: string,
): readonly Doubt[] {
  const clocks = ofType(events, 'clock').map(({ at, utc }) => Date.parse(utc) - at)
  const driftMs = findMax(clocks) - findMin(clocks)
  if (driftMs <= atMostMs) return []
  const because = `the host's clock jumped by ${formatMs(driftMs)} during the run, so ${consequence}`
  return [{ reason: 'clock-set', because, about: 'met' }]
}
