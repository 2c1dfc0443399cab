import { count } from '../../lib/count.ts'
import { formatMs, minutes } from '../../lib/time.ts'
import type { UserProcedure } from '../../verdict/record/plan.ts'
import type { Step } from '../procedure.ts'
import { buildProcedureKeys, type ImportContext, type ImportFinding } from './findings.ts'

/** Asks for `manual-time` if a step has no duration, and refuses a total below the stated times. */
export function checkManualTime(
  steps: readonly Step[],
  context: ImportContext,
): readonly ImportFinding[] {
  const { manualMs = Number.POSITIVE_INFINITY } = context.source
  const keys = buildProcedureKeys(context, 'manual-time')
  const timed = listCounted(steps).filter((step) => step.minutes)
  const stated = `the steps state ${formatMs(sumMs(steps))} (lines ${timed.map(({ line }) => line).join(', ')})`
  if (manualMs < sumMs(steps)) {
    const says = `${context.runbook.citeKey(keys)} is ${formatMs(manualMs)}, but ${stated}; raise the total, or declare each line whose time is not work as "manual"`
    return [{ line: timed[0]?.line ?? 1, says, stops: true }]
  }
  const untimed = listCounted(steps).filter((step) => step.minutes === undefined)
  // These jobs run on a healthy cluster, so no recovery waits for them.
  if (untimed[0] === undefined || /backup$/.test(context.name ?? '')) return []
  const says = `the RTO is inconclusive, because ${count(untimed.length, 'manual step')} without a clear duration would count, such as "${untimed[0].title}". How long does all manual work before the recovery take${timed.length > 0 ? `, where ${stated}` : ''}?`
  return [{ line: untimed[0].line, says, entry: { keys, value: 'DURATION', isOpen: true } }]
}

/**
 * Adds the part of `manual-time` that no step states. Its place is unknown, so it comes last, where
 * it also counts for an outage that the procedure itself begins.
 */
export function addOtherManualWork(
  steps: readonly Step[],
  { manualMs = 0 }: UserProcedure,
): readonly Step[] {
  const restMs = manualMs - sumMs(steps)
  if (restMs <= 0) return steps
  const step = {
    number: steps.length + 1,
    title: 'Other manual work (manual-time)',
    line: steps.at(-1)?.line ?? 1,
  }
  return [...steps, { ...step, text: '', blocks: [], minutes: restMs / minutes(1) }]
}

const listCounted = (steps: readonly Step[]): readonly Step[] =>
  steps.filter(({ blocks, isAfterRecovery }) => blocks.length === 0 && !isAfterRecovery)

const sumMs = (steps: readonly Step[]): number =>
  Math.round(listCounted(steps).reduce((sum, step) => sum + minutes(step.minutes ?? 0), 0))
