import { auditBlocked, noLostWrites, rto, runbook, scenario } from 'vault-drill'

// Reproduces hashicorp/vault #5361.
// Health checks, autopilot and the load balancer see nothing wrong. Another leader would block, too.
export default scenario('The audit device blocks, and every request waits for it', {
  suites: ['nightly'],
  fault: auditBlocked(),
  repair: runbook('audit-blocked'),
  objectives: [rto(), noLostWrites()],
})
