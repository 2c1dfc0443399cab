import { minutes, noLostWrites, plannedFailover, runbook, scenario } from 'vault-drill'

// The sandbox cannot make the disk of a pod hang, so the procedure meets a healthy leader.
export default scenario('The operator forces a failover, because the leader seems slow', {
  deadlineMs: minutes(6),
  requires: ['pods'],
  objectives: [plannedFailover(), noLostWrites()],
  body: runbook('writes-fail'),
})
