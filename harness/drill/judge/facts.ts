import { toDowntime } from '../../verdict/availability/outages.ts'
import { findWrites, type WritesFound } from '../../verdict/judge/writes.ts'
import type { Span } from '../../verdict/record/record.ts'
import type { LaneOutage, Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { type Deletion, findDeletions } from './deletions.ts'
import { findInstances, type InstanceHistory } from './instances.ts'
import { findPeriod, isInside } from './periods.ts'
import { findProbes, type ProbeHistory } from './probes.ts'
import { findRecoveries, type Recoveries } from './recoveries.ts'
import { createMayLag, type MayLag, measureStaleReads, type StaleReads } from './standby-reads.ts'
import {
  type BlindSpot,
  buildDrillTimeline,
  type DataLoss,
  findBlindSpots,
  findDataLosses,
} from './timeline.ts'

/** The record of a drill, and the facts that are derived from it once for all judges. */
export type Facts = DrillRecord &
  Recoveries<LaneOutage> & {
    readonly timeline: Timeline
    /** The timeline of the whole run, also where `timeline` has only the faults of one step. */
    readonly wholeTimeline: Timeline
    /** The time that an objective judges: its step, or else all from the baseline on. */
    readonly scope: Span
    readonly blindSpots: readonly BlindSpot[]
    readonly writes: WritesFound
    readonly dataLosses: readonly DataLoss[]
    readonly deletions: readonly Deletion[]
    readonly probes: readonly ProbeHistory[]
    readonly instances: readonly InstanceHistory[]
    readonly mayLag: MayLag
    /** Set only if standbys serve reads. */
    readonly staleReads: StaleReads | undefined
  }

export function deriveFacts(record: DrillRecord): Facts {
  const timeline = buildDrillTimeline(record)
  const observation = { to: timeline.watched.to, holdMs: record.plan.holdMs }
  const { recoveries, failovers } = findRecoveries(timeline.outages, timeline, observation)
  const dataLosses = findDataLosses(record, timeline, recoveries)
  const mayLag = createMayLag(record)
  const deletions = findDeletions(record.events)
  const probes = findProbes(record, timeline)
  const instances = findInstances(record, timeline, recoveries)
  const rows = instances.map(({ application, instance, from, to, downtimes }) => {
    return { application, instance, from, to, downtimes }
  })
  return {
    ...record,
    scope: { from: timeline.periods[0]?.from ?? timeline.watched.to, to: Number.POSITIVE_INFINITY },
    timeline: {
      ...timeline,
      ...toTimelineRows(deletions, probes),
      ...(record.plan.applications && { instances: rows }),
    },
    wholeTimeline: timeline,
    recoveries,
    failovers,
    blindSpots: findBlindSpots(record, timeline),
    writes: findWrites(record),
    dataLosses,
    deletions,
    probes,
    instances,
    mayLag,
    staleReads: record.plan.standbyReads && measureStaleReads(record.history, dataLosses, mayLag),
  }
}

/** Returns the parts of a timeline that show deletions and probes. */
export function toTimelineRows(deletions: Facts['deletions'], probes: Facts['probes']) {
  const spans = deletions.map(({ fault, path, from, to, problem }) => {
    return { fault, path, from, to, isOpen: problem !== undefined }
  })
  const rows = probes.map(({ step, from, to, outages }) => {
    return { step, from, to, downtimes: outages.map(toDowntime) }
  })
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
