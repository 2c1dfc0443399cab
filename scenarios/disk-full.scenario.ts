import { auditDiskFull, dataDiskFull, noLostWrites, noOutage, rto, scenario } from 'vault-drill'

export default {
  'data-of-leader': scenario('The data disk of the leader is full', {
    suites: ['nightly'],
    cluster: { dataMiB: 256 },
    fault: dataDiskFull('leader'),
    lasts: '10s',
    objectives: [rto(), noLostWrites()],
  }),
  // sys/health keeps returning 200, so the load balancer sends clients to a leader that refuses them.
  audit: scenario('The audit disk of the leader is full, and there is no second audit device', {
    suites: ['weekly'],
    cluster: { auditMiB: 64 },
    fault: auditDiskFull('leader'),
    lasts: '10s',
    objectives: [rto(), noLostWrites()],
  }),
  'second-audit': scenario(
    'The audit disk of the leader is full, and a second audit device takes the entries',
    {
      suites: ['weekly'],
      cluster: { auditMiB: 64, secondAudit: true },
      fault: auditDiskFull('leader'),
      lasts: '10s',
      objectives: [noOutage(), noLostWrites()],
    },
  ),
}
