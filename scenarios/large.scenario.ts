/** Failures that need a lot of data. Each scenario overrides the project's synthetic data. */

import {
  hostDestroyed,
  minutes,
  noLostWrites,
  repairTime,
  rpo,
  rto,
  runbook,
  StepFailed,
  scenario,
  syntheticData,
} from 'vault-drill'
import { limitUploads } from '../harness/cluster/bandwidth.ts'

const common = { suites: ['large'], keywords: ['size', 'scale'], deadlineMs: minutes(10) } as const

export default {
  restore: scenario('Snapshot restore: all nodes are lost, with 500 MB', {
    ...common,
    cluster: { synthetic: syntheticData({ bytes: 500e6 }) },
    before: runbook('backup'),
    fault: hostDestroyed('all'),
    repair: runbook('restore-cluster'),
    objectives: [rto(), rpo()],
  }),

  'endless-join': scenario('A new node never catches up: the leader truncates its log too soon', {
    ...common,
    keywords: [...common.keywords, 'trailing_logs'],
    // hashicorp/vault #11983, scaled down: clients write about 400 entries during one transfer.
    cluster: { synthetic: syntheticData({ bytes: 30e6 }), settings: { trailingLogs: 100 } },
    destroysHosts: true,
    procedures: { 'replace-node': {}, 'raise-trailing-logs': {} },
    objectives: [repairTime(), rto(), noLostWrites()],
    async body(drill) {
      const { cluster } = drill
      await drill.operator()
      cluster.isReusable = false
      for (const node of cluster.nodes) {
        await limitUploads(await cluster.firewall.shell(node), 16e6)
      }
      await drill.inject(hostDestroyed('standby'))
      const failure = await drill.runProcedure('replace-node').catch((error: unknown) => error)
      if (failure === undefined) return drill.inconclusive('the node has caught up by itself')
      if (!(failure instanceof StepFailed)) throw failure
      await drill.runProcedure('raise-trailing-logs')
      await drill.runProcedure('replace-node')
    },
  }),
}
