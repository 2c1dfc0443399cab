import {
  consistency,
  diskHangs,
  failover,
  freeze,
  noLostWrites,
  rto,
  scenario,
  seconds,
} from 'vault-drill'

export default {
  frozen: scenario('The leader freezes for 20 s, and resumes after the failover', {
    keywords: ['split-brain', 'stale read'],
    suites: ['nightly'],
    fault: freeze('leader'),
    lastsMs: seconds(20),
    objectives: [
      failover(),
      noLostWrites(),
      // A leader serves reads without a quorum check, so some are stale just after it resumes.
      consistency({ informational: true }),
    ],
  }),
  // Health checks, autopilot and the load balancer see nothing wrong: no other node takes over.
  disk: scenario('The disk of the leader hangs: writes fail, and no other node takes over', {
    suites: ['nightly'],
    objectives: [rto(), noLostWrites()],
    requires: ['disk', 'hangingWrites'],
    procedures: { 'writes-fail': {}, 'start-nodes': {} },
    async body(drill) {
      const leader = await drill.cluster.waitForLeader()
      await drill.operator()
      await drill.inject(diskHangs(leader))
      await drill.wait('time for a failover that does not come', seconds(15))
      // The leader itself may report that it is active, or not respond at all.
      await drill.check('no other node takes over', true, async () => {
        const healths = [...(await drill.cluster.healths())]
        return healths.every(([node, health]) => node === leader || health !== 'leader')
      })
      await drill.runProcedure('writes-fail')
      await drill.served()
      await drill.heal()
      await drill.runProcedure('start-nodes')
    },
  }),
}
