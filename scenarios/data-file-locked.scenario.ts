import { dataFileLocked, noLostWrites, noOutage, repairTime, runbook, scenario } from 'vault-drill'

// Reproduces hashicorp/vault #15197.
export default scenario('An old process holds the data file, and a standby does not start', {
  keywords: ['bolt', 'flock'],
  suites: ['weekly'],
  fault: dataFileLocked('standby'),
  repair: runbook('unlock-data-file'),
  objectives: [noOutage(), repairTime(), noLostWrites()],
})
