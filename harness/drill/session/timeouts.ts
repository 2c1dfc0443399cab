import { seconds } from '../../lib/time.ts'
import type { Plan } from '../record/plan.ts'

/** The objectives of a run, or of its current step. */
type Objectives = Plan['objectives']

const listRecoveryObjectives = (objectives: Objectives) =>
  objectives.flatMap((each) => (each.kind === 'recovery' && !each.isInformational ? each : []))

/** Returns the failover limit in milliseconds, or 0 if there is none. */
export function getFailoverLimitMs(objectives: Objectives): number {
  const failovers = listRecoveryObjectives(objectives).filter(({ isFailover }) => isFailover)
  return Math.max(0, ...failovers.map(({ withinMs }) => withinMs))
}

/** Returns the failover limit plus 5 s to observe a miss, in milliseconds, or 0 without a limit. */
export function getFailoverWaitMs(objectives: Objectives): number {
  const limitMs = getFailoverLimitMs(objectives)
  return limitMs === 0 ? 0 : limitMs + seconds(5)
}

/**
 * Returns the tightest recovery limit in milliseconds, or 0 if there is none. A wait for service
 * must last at least this long, or its timeout would act as a stricter objective.
 */
export function getRecoveryWaitMs(objectives: Objectives): number {
  const limits = listRecoveryObjectives(objectives).map(({ withinMs }) => withinMs)
  return limits.length === 0 ? 0 : Math.min(...limits)
}

/** The clients need this long to record whether they are served: a request times out after 1 s. */
export const SHOWN_WITHIN_MS = seconds(2)

/** Returns what is left of a timeout, but at least {@link SHOWN_WITHIN_MS}. */
export const getRemainingMs = (limitMs: number, elapsedMs: number): number =>
  Math.max(SHOWN_WITHIN_MS, limitMs - elapsedMs)
