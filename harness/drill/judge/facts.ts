import { findWrites, type WritesFound } from '../../verdict/judge/writes.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { type Recovery, recoveriesOf } from './recoveries.ts'
import { type MayLag, mayLagIn, measureStaleReads, type StaleReads } from './standby-reads.ts'
import {
  type BlindSpot,
  blindSpotsOf,
  type DataLoss,
  dataLossesOf,
  timelineOf,
} from './timeline.ts'

/** What the judges of a drill must know about the place where its cluster runs. */
export type Environment = {
  /** Whether the drill may read the nodes' disks, in order to compare the replicas. */
  readonly comparesReplicas: boolean
  /** Whether the backup location may hold backups from before the run. */
  readonly hasOlderBackups: boolean
  /** Whether the cluster keeps running while the host of the harness is suspended. */
  readonly isRemote: boolean
}

const SANDBOX: Environment = { comparesReplicas: true, hasOlderBackups: false, isRemote: false }

/** The record of a drill, and the facts that are derived from it once for all judges. */
export type Facts = DrillRecord & {
  readonly environment: Environment
  readonly timeline: Timeline
  readonly recoveries: readonly Recovery[]
  readonly blindSpots: readonly BlindSpot[]
  readonly writes: WritesFound
  readonly dataLosses: readonly DataLoss[]
  readonly mayLag: MayLag
  /** Set only if standbys serve reads. */
  readonly staleReads: StaleReads | undefined
}

export function factsOf(record: DrillRecord, environment = SANDBOX): Facts {
  const timeline = timelineOf(record)
  const recoveries = recoveriesOf(record, timeline)
  const dataLosses = dataLossesOf(record, timeline, recoveries)
  const mayLag = mayLagIn(record, timeline)
  return {
    ...record,
    environment,
    timeline,
    recoveries,
    blindSpots: blindSpotsOf(record, timeline),
    writes: findWrites(record),
    dataLosses,
    mayLag,
    staleReads: record.plan.standbyReads && measureStaleReads(record.history, dataLosses, mayLag),
  }
}
