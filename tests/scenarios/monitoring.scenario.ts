/** Built-in alert rules that the scenarios of the package do not fire. */

import {
  diskHangs,
  noLostWrites,
  partition,
  procedureOfAlert,
  rto,
  runbook,
  scenario,
  step,
} from 'vault-drill'
import { cluster, fires, only } from '../../scenarios/monitoring.scenario.ts'

export default {
  lag: {
    ...only(
      'A standby is partitioned, and its replication lags',
      partition('standby'),
      'VaultReplicationLag',
      1,
      2,
    ),
    suites: [],
  },

  // All nodes report that they are healthy. The canary writes every 5 s, waits 5 s, and is missed after
  // 15 s.
  'disk-hangs': scenario('The disk of the leader hangs, and only the canary notices', {
    cluster,
    objectives: [fires('VaultWritesFail', 1, 15), rto(), noLostWrites()],
    fault: diskHangs(),
    repair: [
      procedureOfAlert('VaultWritesFail'),
      step('the disk works again', ({ heal }) => heal()),
      runbook('start-nodes'),
    ],
  }),
}
