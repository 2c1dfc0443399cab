/** The RPO follows from the snapshot that was restored, and not from the newest one. */

import { regionLost, scenario, seconds } from 'vault-drill'
import { common } from '../../scenarios/region.scenario.ts'

export default {
  'replication-lag': scenario('Region failover: the newest snapshot was not replicated in time', {
    ...common,
    async body(drill) {
      await drill.runProcedure('backup')
      await drill.wait('clients write what only the second backup has', seconds(5))
      await drill.startNewInstances()
      const copied = Date.now()
      await drill.runProcedure('backup')
      await drill.inject(regionLost({ lagMs: Date.now() - copied }))
      await drill.runProcedure('region-failover')
      await drill.served()
    },
  }),
}
