import { backupFailsSafely, noLostWrites, runbook, scenario } from 'vault-drill'

// Without a handover, one node has never led, and so has no audit log.
export default scenario('The backup job runs', {
  objectives: [noLostWrites()],
  steps: [runbook('backup'), backupFailsSafely()],
})
