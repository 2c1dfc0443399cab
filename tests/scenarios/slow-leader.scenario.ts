import { minutes, noLostWrites, plannedFailover, scenario, seconds } from 'vault-drill'

// The sandbox cannot make the disk of a pod hang, so the procedure meets a healthy leader.
export default scenario('The operator forces a failover, because the leader seems slow', {
  deadlineMs: minutes(6),
  requires: ['pods'],
  objectives: [plannedFailover(), noLostWrites()],
  procedures: { 'writes-fail': {} },
  async body(drill) {
    const leader = await drill.cluster.waitForLeader()
    await drill.runProcedure('writes-fail')
    await drill.check(
      'another node leads',
      true,
      async () => (await drill.cluster.waitForLeader()) !== leader,
    )
    // Without a fault, the consistency check needs responses from the last 5 s of the run.
    await drill.wait('clients use the new leader', seconds(5))
  },
})
