/** Built-in alert rules that the scenarios of the package do not fire. */

import {
  diskHangs,
  minutes,
  noLostWrites,
  partition,
  procedureOfAlert,
  rto,
  scenario,
  seconds,
} from 'vault-drill'
import { cluster, fires, only } from '../../scenarios/monitoring.scenario.ts'

export default {
  lag: {
    ...only(
      'A standby is partitioned, and its replication lags',
      partition('standby'),
      'VaultReplicationLag',
      minutes(1),
      seconds(2),
    ),
    suites: [],
  },

  // All nodes report that they are healthy. The canary writes every 5 s, waits 5 s, and is missed after
  // 15 s.
  'disk-hangs': scenario('The disk of the leader hangs, and only the canary notices', {
    requires: ['disk', 'hangingWrites'],
    cluster,
    objectives: [fires('VaultWritesFail', minutes(1), seconds(15)), rto(), noLostWrites()],
    procedures: { 'writes-fail': {}, 'start-nodes': {} },
    async body(drill) {
      await drill.operator()
      await drill.inject(diskHangs())
      await procedureOfAlert('VaultWritesFail')(drill)
      await drill.heal()
      await drill.runProcedure('start-nodes')
    },
  }),
}
