import { type Action, runbook, step } from '../drill/scenario/steps.ts'
import { withInternals } from '../drill/session/drill-api.ts'

/**
 * Runs your backup job while the servers refuse each snapshot request. The job must end with an
 * error, store nothing invalid, and keep each earlier backup. The built-in job is not run.
 * @example steps: [runbook('backup'), backupFailsSafely()]
 */
export const backupFailsSafely = (): Action =>
  step(
    'your backup job runs while its snapshot request fails',
    withInternals((drill) => drill.checkBadNight('backup')),
    { uses: [runbook('backup')] },
  )
