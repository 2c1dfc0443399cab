/** What the health checks of each application instance have seen. */

import {
  type Change,
  FROM_THE_START,
  groupOutages,
  listCauses,
  splitAtHolds,
  splitAtService,
} from '../../verdict/availability/groups.ts'
import {
  findOutages,
  findPauses,
  hasFailedCalls,
  type SeenOutage,
} from '../../verdict/availability/outages.ts'
import { measureRecovery, type Recovery } from '../../verdict/availability/recovery.ts'
import type { Series } from '../../verdict/availability/series.ts'
import {
  CHECK_EVERY_MS,
  computeInstanceHoldMs,
  type HealthCheck,
  type InstanceName,
  STABLE_MS,
} from '../../verdict/record/applications.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { EventOf, Span } from '../../verdict/record/record.ts'
import type { InstanceOnTimeline, Timeline } from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'
import { findPeriod, isAtRest } from './periods.ts'

export type InstanceHistory = InstanceOnTimeline & {
  /** The outages of the running instance: without holes, and without its start-up. */
  readonly outages: readonly SeenOutage[]
  readonly pauses: readonly Span[]
  /** One for each time that the instance was healthy again, or was still down at the end. */
  readonly recoveries: readonly Recovery[]
}

/**
 * Derives the history of each application instance, in the order of the plan.
 * @param ofVault the recoveries of the drill's clients
 */
export function findInstances(
  record: DrillRecord,
  timeline: Timeline,
  ofVault: readonly Recovery[],
): readonly InstanceHistory[] {
  const { plan, events, healthChecks = [] } = record
  const changes = listInstanceChanges(timeline, ofVault)
  const holdMs = computeInstanceHoldMs(plan.holdMs)
  const starts = ofType(events, 'application').filter(({ change }) => change === 'started')
  return (plan.applications ?? [])
    .flatMap(({ name }) => starts.filter(({ application }) => application === name))
    .map((start) => {
      const { application, instance, at: from } = start
      const series = toSeries(start, healthChecks)
      const { to } = series.watched
      const outages = keepProvenOutages(findOutages(series), timeline)
      const failures = outages.filter(hasFailedCalls)
      const recoveries = groupOutages(outages, changes).flatMap(({ cause, outages: all }) =>
        splitAtHolds(all, holdMs).map((part) => {
          const earlier = all.slice(0, all.indexOf(part.outages[0]))
          const [first = all[0], ...rest] = [...earlier, ...part.outages]
          return measureRecovery({ cause, outages: [first, ...rest] }, { to, holdMs })
        }),
      )
      const downtimes = splitAtHolds(failures, holdMs).map((part) => {
        const { isOver, ...time } = measureRecovery(part, { to, holdMs })
        return { from: time.from, to: isOver ? time.to : to, isOpen: !isOver }
      })
      const running = failures.filter((each) => each.from !== series.calls[0]?.from)
      const pauses = findPauses(series)
      return { application, instance, from, to, downtimes, outages: running, pauses, recoveries }
    })
}

function toSeries(
  { application, instance, at }: EventOf<'application'>,
  checks: readonly HealthCheck[],
): Series {
  const all = checks
    .filter((each) => each.application === application && each.instance === instance)
    .map(({ from, to, isHealthy }) => ({ from, to, isServed: isHealthy }))
  // The start-up of an instance on a healthy cluster is no outage.
  const upAt = all.findIndex(({ isServed }) => isServed || instance === 'in-outage')
  return {
    calls: all.slice(Math.max(0, upAt)),
    watched: { from: at, to: all.at(-1)?.to ?? at },
    findIntervalMs: () => CHECK_EVERY_MS,
    isSequential: true,
  }
}

/**
 * Drops a lone failed check outside an outage of Vault, because a client that logs in only after a
 * 403 fails once per token. Drops a hole outside an incident too, because it prolongs no recovery.
 */
function keepProvenOutages(outages: readonly SeenOutage[], timeline: Timeline) {
  const isInOutage = (at: number) => timeline.outages.some(({ from, to }) => at >= from && at <= to)
  const lone = new Set(
    splitAtService(outages.filter(hasFailedCalls), STABLE_MS).flatMap(
      ({ outages: [first, next] }) =>
        next === undefined && first.lastBad === first.from && !isInOutage(first.from) ? first : [],
    ),
  )
  return outages.filter((outage) => {
    if (!outage.isHole) return !lone.has(outage)
    const period = findPeriod(timeline, outage.noticed)
    return period !== undefined && !isAtRest(period)
  })
}

/**
 * A cache or a token can hide a fault until after its incident. So a healing or the end of a step
 * does not restart the clock of an instance. Only a fault, or an outage of Vault, does.
 */
function listInstanceChanges({ faults }: Timeline, recoveries: readonly Recovery[]): Change[] {
  const causes = listCauses(faults)
  const ofVault = recoveries.filter(({ outages }) => outages.some(hasFailedCalls))
  const isOfVault = (at: number) => ofVault.some(({ from, to }) => from <= at && at < to)
  const own = ofVault.map(({ from, to, outages }) => {
    const noticed = outages.find(hasFailedCalls)?.noticed ?? to
    const fault = causes.find(({ issued }) => from <= issued && issued <= noticed)
    return { issued: from, effective: fault?.effective ?? noticed }
  })
  const all = [...own, ...causes.filter(({ issued }) => !isOfVault(issued))]
  return [FROM_THE_START, ...all.map((cause) => ({ at: cause.issued, cause }))]
}

/** Returns a phrase such as `started after the backup`. */
export function describeInstance(
  instance: InstanceName,
  { instances = [], outages }: Timeline,
): string {
  if (instance === 'after-backup') return 'started after the backup'
  if (instance === 'first') {
    const hasBackup = instances.some((each) => each.instance === 'after-backup')
    return `started before the ${hasBackup ? 'backup' : 'fault'}`
  }
  const start = instances.find((each) => each.instance === instance)?.from
  const isInOutage = outages.some(
    ({ from, to, isHole }) => start !== undefined && !isHole && from <= start && start <= to,
  )
  return isInOutage ? 'started during the outage' : 'started after the fault'
}
