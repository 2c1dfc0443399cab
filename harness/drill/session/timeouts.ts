import { seconds } from '../../lib/time.ts'
import type { Plan } from '../record/plan.ts'

/** A run, or its current step. */
type Judged = Pick<Plan, 'objectives'>

const listRecoveryObjectives = ({ objectives }: Judged) =>
  objectives.flatMap((each) => (each.kind === 'recovery' && !each.isInformational ? each : []))

/** Returns the failover limit in milliseconds, or 0 if there is none. */
export function getFailoverLimitMs(judged: Judged): number {
  const failovers = listRecoveryObjectives(judged).filter(({ isFailover }) => isFailover)
  return Math.max(0, ...failovers.map(({ withinMs }) => withinMs))
}

/** Returns the failover limit plus 5 s to observe a miss, in milliseconds, or 0 without a limit. */
export function getFailoverWaitMs(judged: Judged): number {
  const limitMs = getFailoverLimitMs(judged)
  return limitMs === 0 ? 0 : limitMs + seconds(5)
}

/**
 * Returns the tightest recovery limit in milliseconds, or 0 if there is none. A wait for service
 * must last at least this long, or its timeout would act as a stricter objective.
 */
export function getRecoveryWaitMs(judged: Judged): number {
  const limits = listRecoveryObjectives(judged).map(({ withinMs }) => withinMs)
  return limits.length === 0 ? 0 : Math.min(...limits)
}
