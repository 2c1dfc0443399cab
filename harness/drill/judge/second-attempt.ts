import type { Ending } from '../../verdict/judge/ending.ts'
import { wasBusy } from '../../verdict/judge/noise.ts'
import { findPhaseStart } from '../../verdict/judge/timeline.ts'
import type { ObjectiveResult, Reason, Verdict } from '../../verdict/record/verdict.ts'
import type { Facts } from './facts.ts'

/** Reasons for an inconclusive result that lie in the user's files or actions, not in the host. */
const NOT_OF_HOST: readonly Reason[] = [
  'ends-by-itself',
  'foreign-snapshot',
  'input-changed',
  'interference',
  'no-duration',
  'no-objective',
  'no-schedule',
  'stopped',
  'too-few-requests',
]

const OF_READ_BACK: readonly Reason[] = ['disturbed', 'not-read-back']

/** Whether an objective may be missed only because an error of the harness aborted the repair. */
const isUnfinished = ({ hasEnded, reason }: ObjectiveResult): boolean =>
  hasEnded === false || reason === 'no-recovery' || reason === 'not-repaired'

/**
 * Decides whether a busy host may be the only reason why an attempt did not pass. The judge does not
 * know which attempt it has; `getScenarioState` allows no third.
 */
export function decideSecondAttempt(
  verdict: Verdict,
  ending: Ending | undefined,
  { plan, host, timeline }: Facts,
): Pick<Verdict, 'runAgainAlone'> {
  const { result, reasons, objectives } = verdict
  // The next cluster starts during the read-back, so that phase counts only for its own problems.
  const isOfReadBack =
    ending?.kind === 'timeout' || reasons.some((each) => OF_READ_BACK.includes(each))
  const measuredUntil = isOfReadBack ? undefined : findPhaseStart(timeline, 'read-back')
  const whole = {
    from: timeline.watched.from,
    to: measuredUntil ?? timeline.phases.at(-1)?.to ?? timeline.watched.to,
  }
  const hasFinalMiss = objectives
    .filter((each) => !each.isInformational && !(result === 'error' && isUnfinished(each)))
    .some((each) => each.result === 'missed' && !each.wasHostBusy)
  const mayBeHost = {
    passed: false,
    failed: ending?.result !== 'failed' || ending.wasHostBusy === true,
    inconclusive: wasBusy(host, whole) && !reasons.some((each) => NOT_OF_HOST.includes(each)),
    error: wasBusy(host, whole) && ending?.kind === 'timeout',
  }[result]
  return { runAgainAlone: mayBeHost && !hasFinalMiss && !plan.attended }
}
