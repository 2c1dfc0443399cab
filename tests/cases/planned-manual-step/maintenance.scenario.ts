import { plannedFailover, runbook, scenario } from 'vault-drill'

export default scenario('The disks of some nodes are grown', {
  objectives: [plannedFailover()],
  steps: [runbook('./grow-disks.md')],
})
