import { findWrites, type WritesFound } from '../../verdict/judge/writes.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { findRecoveries, type Recovery } from './recoveries.ts'
import { inferMayLag, type MayLag, measureStaleReads, type StaleReads } from './standby-reads.ts'
import {
  type BlindSpot,
  buildDrillTimeline,
  type DataLoss,
  findBlindSpots,
  findDataLosses,
} from './timeline.ts'

/** The record of a drill, and the facts that are derived from it once for all judges. */
export type Facts = DrillRecord & {
  readonly timeline: Timeline
  readonly recoveries: readonly Recovery[]
  readonly blindSpots: readonly BlindSpot[]
  readonly writes: WritesFound
  readonly dataLosses: readonly DataLoss[]
  readonly mayLag: MayLag
  /** Set only if standbys serve reads. */
  readonly staleReads: StaleReads | undefined
}

export function deriveFacts(record: DrillRecord): Facts {
  const timeline = buildDrillTimeline(record)
  const recoveries = findRecoveries(record, timeline)
  const dataLosses = findDataLosses(record, timeline, recoveries)
  const mayLag = inferMayLag(record, timeline)
  return {
    ...record,
    timeline,
    recoveries,
    blindSpots: findBlindSpots(record, timeline),
    writes: findWrites(record),
    dataLosses,
    mayLag,
    staleReads: record.plan.standbyReads && measureStaleReads(record.history, dataLosses, mayLag),
  }
}
