import {
  auditDiskFull,
  dataDiskFull,
  noLostWrites,
  noOutage,
  recovery,
  scenario,
  seconds,
} from 'vault-drill'

const source = 'HLD, audit logging'

export default {
  'data-of-leader': scenario('The data disk of the leader is full', {
    source: 'HLD, storage',
    suites: ['nightly'],
    cluster: { dataMiB: 256 },
    fault: dataDiskFull('leader'),
    lastsMs: seconds(10),
    objectives: [
      recovery(seconds(20), { source: 'ours: as long as it is full, and 10 s' }),
      noLostWrites({ source: 'HLD, storage' }),
    ],
  }),
  // Health says 200 all the time: the balancer sends clients to a leader that refuses them.
  audit: scenario('The audit disk of the leader is full, and there is no second audit device', {
    source,
    suites: ['nightly'],
    cluster: { auditMiB: 64 },
    fault: auditDiskFull('leader'),
    lastsMs: seconds(10),
    objectives: [
      recovery(seconds(20), { source: 'ours: as long as it is full, and 10 s' }),
      noLostWrites({ source }),
    ],
  }),
  'second-audit': scenario('The audit disk of the leader is full, and a second device helps', {
    source,
    suites: ['nightly'],
    cluster: { auditMiB: 64, secondAudit: true },
    fault: auditDiskFull('leader'),
    lastsMs: seconds(10),
    objectives: [noOutage({ source }), noLostWrites({ source })],
  }),
}
