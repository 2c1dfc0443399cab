import { noOutage, runbook, scenario } from 'vault-drill'

export default scenario('The backups are paused for a maintenance', {
  steps: [runbook('backup'), runbook('./pause.md')],
  objectives: [noOutage()],
})
