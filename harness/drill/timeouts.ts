import { seconds } from '../lib/time.ts'
import type { Plan } from './record/plan.ts'

const listRecoveryObjectives = ({ objectives }: Plan) =>
  objectives.flatMap((each) => (each.kind === 'recovery' && !each.isInformational ? each : []))

/** Returns the failover limit in milliseconds, or 0 if the plan has none. */
export function getFailoverLimitMs(plan: Plan): number {
  const failovers = listRecoveryObjectives(plan).filter(({ isFailover }) => isFailover)
  return Math.max(0, ...failovers.map(({ withinMs }) => withinMs))
}

/** Returns the failover limit plus 5 s to observe a miss, in milliseconds, or 0 without a limit. */
export function getFailoverWaitMs(plan: Plan): number {
  const limitMs = getFailoverLimitMs(plan)
  return limitMs === 0 ? 0 : limitMs + seconds(5)
}

/**
 * Returns the tightest recovery limit in milliseconds, or 0 if the plan has none. A wait for service
 * must last at least this long, or its timeout would act as a stricter objective.
 */
export function getRecoveryWaitMs(plan: Plan): number {
  const limits = listRecoveryObjectives(plan).map(({ withinMs }) => withinMs)
  return limits.length === 0 ? 0 : Math.min(...limits)
}
