import {
  type HealthCheck,
  type InstanceName,
  STABLE_MS,
} from '../../verdict/record/applications.ts'
import type {
  Downtime,
  InstanceOnTimeline,
  LaneOutage,
  Timeline,
} from '../../verdict/record/verdict.ts'
import type { DrillRecord } from '../record/plan.ts'

/** Lists each application instance with its downtimes, in the order of the plan. */
export function listInstances(
  { plan, events, healthChecks = [] }: DrillRecord,
  outages: readonly LaneOutage[],
): readonly InstanceOnTimeline[] {
  const starts = events.filter((event) => event.type === 'application')
  return (plan.applications ?? []).flatMap(({ name }) =>
    starts
      .filter(({ application, change }) => application === name && change === 'started')
      .map(({ application, instance, at: from }) => {
        const all = healthChecks.filter(
          (each) => each.application === name && each.instance === instance,
        )
        // The start-up of an instance on a healthy cluster does not count as downtime.
        const isUp = ({ isHealthy }: HealthCheck) => isHealthy || instance === 'in-outage'
        const downtimes = findDowntimes(all.slice(Math.max(0, all.findIndex(isUp))), outages)
        return { application, instance, from, to: all.at(-1)?.to ?? from, downtimes }
      }),
  )
}

/**
 * Finds the downtimes. Each ends when checks pass for `STABLE_MS`. A single failed check outside an
 * outage is ignored: a client that logs in only after a 403 fails once per token.
 */
function findDowntimes(checks: readonly HealthCheck[], outages: readonly LaneOutage[]): Downtime[] {
  const all: { from: number; failures: number; back?: number | undefined; isOpen: boolean }[] = []
  for (const { from, to, isHealthy } of checks) {
    const open = all.at(-1)?.isOpen ? all.at(-1) : undefined
    if (open === undefined) {
      if (!isHealthy) all.push({ from, failures: 1, isOpen: true })
    } else if (isHealthy) {
      open.back ??= to
      open.isOpen = to - open.back < STABLE_MS
    } else {
      open.failures++
      open.back = undefined
    }
  }
  const end = checks.at(-1)?.to ?? 0
  const isInOutage = (at: number) => outages.some(({ from, to }) => at >= from && at <= to)
  return all
    .filter(({ from, failures }) => failures > 1 || isInOutage(from))
    .map(({ from, back = end, isOpen }) => ({ from, to: isOpen ? end : back, isOpen }))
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
  const start = instances.find((each) => each.instance === instance)?.from ?? 0
  const isInOutage = outages.some(({ from, to, isHole }) => !isHole && from <= start && start <= to)
  return isInOutage ? 'started during the outage' : 'started after the fault'
}
