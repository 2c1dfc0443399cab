import { findRingWrites, type Rollback } from '../../live/judge/ring.ts'
import { forJudging, type JudgedRecord } from '../../verdict/judge/judged-record.ts'
import {
  type BlindSpot,
  blindSpotsOf,
  type DataLoss,
  dataLossesOf,
  timelineOf,
} from '../../verdict/judge/timeline.ts'
import { findWrites, type WritesFound } from '../../verdict/judge/writes.ts'
import type { RunRecord } from '../../verdict/record/read-record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import { type Recovery, recoveriesOf } from './recoveries.ts'
import { type MayLag, mayLagIn, measureStaleReads, type StaleReads } from './standby-reads.ts'

/** The record of a run, and what follows from it. It is derived once; all judges read it. */
export type Facts = JudgedRecord & {
  readonly timeline: Timeline
  readonly recoveries: readonly Recovery[]
  readonly blindSpots: readonly BlindSpot[]
  readonly writes: WritesFound
  /** Only in a watch. */
  readonly rollbacks: readonly Rollback[] | undefined
  readonly dataLosses: readonly DataLoss[]
  readonly mayLag: MayLag
  /** Only where standbys serve reads. */
  readonly staleReads: StaleReads | undefined
}

export function factsOf(read: RunRecord): Facts {
  const record = forJudging(read)
  const timeline = timelineOf(record)
  const recoveries = recoveriesOf(record, timeline)
  const dataLosses = dataLossesOf(record, timeline, recoveries)
  const mayLag = mayLagIn(record, timeline)
  const ring = record.plan.watch && findRingWrites(record.history)
  return {
    ...record,
    timeline,
    recoveries,
    blindSpots: blindSpotsOf(record, timeline),
    writes: ring ?? findWrites(record),
    rollbacks: ring?.rollbacks,
    dataLosses,
    mayLag,
    staleReads: record.plan.standbyReads && measureStaleReads(record.history, dataLosses, mayLag),
  }
}
