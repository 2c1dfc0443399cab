import { drained, failover, noLostWrites, scenario } from 'vault-drill'

export default {
  'your-values': scenario(
    'Two hosts are drained at once, and the disruption budget evicts only one pod',
    {
      suites: ['nightly'],
      fault: drained('leader,standby'),
      lasts: '28s', // the hosts are upgraded
      objectives: [failover(), noLostWrites()],
    },
  ),
}
