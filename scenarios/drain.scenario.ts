import { drained, failover, noLostWrites, scenario, seconds } from 'vault-drill'

export default {
  'your-values': scenario(
    'Two hosts are drained at once, and the disruption budget evicts only one pod',
    {
      suites: ['nightly'],
      requires: ['drain', 'power'],
      async body(drill) {
        await drill.inject(drained('leader,standby'))
        await drill.wait('the hosts are upgraded', seconds(20))
        await drill.leaveAlone(seconds(8))
      },
      objectives: [failover(), noLostWrites()],
    },
  ),
}
