import { findWrites, type WritesFound } from '../../verdict/judge/writes.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { type Deletion, findDeletions } from './deletions.ts'
import { findPeriod, isInside } from './periods.ts'
import { findProbes, type ProbeHistory } from './probes.ts'
import { type Failovers, findFailovers, findRecoveries, type Recovery } from './recoveries.ts'
import { createMayLag, type MayLag, measureStaleReads, type StaleReads } from './standby-reads.ts'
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
  /** The timeline of the whole run, also where `timeline` has only the faults of one step. */
  readonly wholeTimeline: Timeline
  /** The time that an objective judges: its step, or else all from the baseline on. */
  readonly scope: Span
  readonly recoveries: readonly Recovery[]
  readonly failovers: Failovers
  readonly blindSpots: readonly BlindSpot[]
  readonly writes: WritesFound
  readonly dataLosses: readonly DataLoss[]
  readonly deletions: readonly Deletion[]
  readonly probes: readonly ProbeHistory[]
  readonly mayLag: MayLag
  /** Set only if standbys serve reads. */
  readonly staleReads: StaleReads | undefined
}

export function deriveFacts(record: DrillRecord): Facts {
  const timeline = buildDrillTimeline(record)
  const recoveries = findRecoveries(record, timeline)
  const dataLosses = findDataLosses(record, timeline, recoveries)
  const mayLag = createMayLag(record)
  const deletions = findDeletions(record.events)
  const probes = findProbes(record, timeline)
  return {
    ...record,
    scope: { from: timeline.periods[0]?.from ?? timeline.watched.to, to: Number.POSITIVE_INFINITY },
    timeline: { ...timeline, ...toTimelineRows(deletions, probes) },
    wholeTimeline: timeline,
    recoveries,
    failovers: findFailovers(record, timeline),
    blindSpots: findBlindSpots(record, timeline),
    writes: findWrites(record),
    dataLosses,
    deletions,
    probes,
    mayLag,
    staleReads: record.plan.standbyReads && measureStaleReads(record.history, dataLosses, mayLag),
  }
}

/** Returns the parts of a timeline that show deletions and probes. */
export function toTimelineRows(deletions: Facts['deletions'], probes: Facts['probes']) {
  const spans = deletions.map(({ fault, path, from, to, problem }) => {
    return { fault, path, from, to, isOpen: problem !== undefined }
  })
  const rows = probes.map(({ step, from, to, downtimes }) => ({ step, from, to, downtimes }))
  return { ...(spans.length > 0 && { deletions: spans }), ...(rows.length > 0 && { probes: rows }) }
}

/** Keeps the faults and outages of one step, for the objectives of that step. */
export function narrowFacts(facts: Facts, scope: Span): Facts {
  const { timeline, recoveries, failovers, blindSpots } = facts
  const overlaps = ({ from, to }: Span) => from < scope.to && to > scope.from
  return {
    ...facts,
    scope,
    deletions: facts.deletions.filter(({ from }) => isInside(scope, from)),
    probes: facts.probes.filter(({ step }) => step === findPeriod(timeline, scope.from)?.step),
    recoveries: recoveries.filter(overlaps),
    failovers: { first: failovers.first.filter(overlaps), later: failovers.later.filter(overlaps) },
    blindSpots: blindSpots.filter(overlaps),
    timeline: {
      ...timeline,
      faults: timeline.faults.filter(({ issued }) => isInside(scope, issued)),
      outages: timeline.outages.filter(overlaps),
    },
  }
}
