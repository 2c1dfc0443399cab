import { seconds } from '../lib/time.ts'
import type { Plan } from '../verdict/record/plan.ts'

const recoveriesOf = ({ objectives }: Plan) =>
  objectives.flatMap((each) => (each.kind === 'recovery' && !each.isInformational ? each : []))

/** The failover limit in milliseconds; 0 without one. */
export function failoverLimit(plan: Plan): number {
  const failovers = recoveriesOf(plan).filter(({ isFailover }) => isFailover)
  return Math.max(0, ...failovers.map(({ withinMs }) => withinMs))
}

/** The failover limit and 5 s to see that it was missed, in milliseconds; 0 without one. */
export function timeForFailover(plan: Plan): number {
  const limitMs = failoverLimit(plan)
  return limitMs === 0 ? 0 : limitMs + seconds(5)
}

/**
 * How long a wait for service must last, so that it is no second limit: until the tightest
 * recovery objective is missed. In milliseconds; 0 without one.
 */
export function timeForRecovery(plan: Plan): number {
  const limits = recoveriesOf(plan).map(({ withinMs }) => withinMs)
  return limits.length === 0 ? 0 : Math.min(...limits)
}

/** How long applications may take after Vault, in milliseconds; 0 without any. */
export const timeForApplications = ({ objectives }: Plan): number =>
  Math.max(0, ...objectives.map((each) => (each.kind === 'application' ? each.withinMs : 0)))
