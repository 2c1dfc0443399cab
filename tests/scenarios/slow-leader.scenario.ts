import { type Drill, noLostWrites, plannedFailover, runbook, scenario, step } from 'vault-drill'

// The sandbox cannot make the disk of a pod hang, so the procedure meets a healthy leader.
export default scenario('The operator forces a failover, because the leader seems slow', {
  timeout: '6min',
  requires: ['pods'],
  objectives: [plannedFailover(), noLostWrites()],
  steps: [
    step('the operator forces a failover', forceFailover, { uses: [runbook('writes-fail')] }),
  ],
})

async function forceFailover(drill: Drill): Promise<void> {
  const leader = await drill.cluster.waitForLeader()
  await drill.runProcedure('writes-fail')
  await drill.check(
    'another node leads',
    true,
    async () => (await drill.cluster.waitForLeader()) !== leader,
  )
  // Without a fault, the consistency check needs responses from the last 5 s of the run.
  await drill.wait('5s', 'clients use the new leader')
}
