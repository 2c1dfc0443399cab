import { auditBlocked, noLostWrites, rto, runbook, scenario } from 'vault-drill'

// Health checks, autopilot and the balancer see nothing wrong, and another leader would wait, too.
export default scenario('A log host does not answer, and every request waits for it', {
  suites: ['nightly'],
  fault: auditBlocked(),
  repair: runbook('audit-blocked'),
  objectives: [rto(), noLostWrites()],
})
