import { nodeIdChanged, noLostWrites, rto, runbook, scenario } from 'vault-drill'

export default scenario('All nodes restart with new IDs, and none can be elected', {
  keywords: ['node_id'],
  suites: ['weekly'],
  fault: nodeIdChanged('all'),
  repair: runbook('restore-node-id'),
  objectives: [rto(), noLostWrites()],
})
