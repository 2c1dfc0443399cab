import { auditBlocked, minutes, noLostWrites, recovery, runbook, scenario } from 'vault-drill'

const source = 'ours: no document knows this failure'

// Health checks, autopilot and the balancer see nothing wrong, and another leader would wait, too.
export default scenario('A log host does not answer, and every request waits for it', {
  source,
  suites: ['nightly', 'runbook'],
  fault: auditBlocked(),
  repair: runbook('audit-blocked'),
  objectives: [recovery(minutes(1), { source }), noLostWrites({ source })],
})
