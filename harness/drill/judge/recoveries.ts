import {
  type Failovers,
  groupOutages,
  listChanges,
  splitFailovers,
} from '../../verdict/availability/groups.ts'
import { hasFailedCalls } from '../../verdict/availability/outages.ts'
import {
  measureRecovery,
  type Observation,
  type OutageGroup,
  type Recovery,
} from '../../verdict/availability/recovery.ts'
import type { FaultOnTimeline, Outage, Timeline } from '../../verdict/record/verdict.ts'
import { isFunctionFault } from '../record/effects.ts'

/** The same outages, as an RTO and as a failover limit see them. */
export type Recoveries<Each extends Outage = Outage> = {
  readonly recoveries: readonly Recovery<Each>[]
  readonly failovers: Failovers<Recovery<Each>>
}

/** Measures the outages of the clients or of a probe against the faults and steps of a drill. */
export function findRecoveries<Each extends Outage>(
  outages: readonly Each[],
  { faults, periods }: Timeline,
  observation: Observation,
): Recoveries<Each> {
  const course = { periods, faults: faults.map((fault) => dateEffect(fault, outages)) }
  const groups = groupOutages(outages, listChanges(course))
  const { first, later } = splitFailovers(groups, course, observation.holdMs)
  const measure = (group: OutageGroup<Each>) => measureRecovery(group, observation)
  return {
    recoveries: groups.map(measure),
    failovers: { first: first.map(measure), later: later.map(measure) },
  }
}

/** A function may go on for a long time after it has done its harm, which the first failure shows. */
function dateEffect(fault: FaultOnTimeline, outages: readonly Outage[]): FaultOnTimeline {
  const { issued, effective } = fault
  const first = outages.find((each) => hasFailedCalls(each) && each.noticed >= issued)
  if (!isFunctionFault(fault) || first === undefined) return fault
  return { ...fault, effective: Math.min(effective, first.noticed) }
}
