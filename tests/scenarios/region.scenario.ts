/** The RPO follows from the snapshot that was restored, and not from the newest one. */

import { regionLost, runbook, scenario, step, wait } from 'vault-drill'
import { type Session, withSession } from '../../harness/drill/session/session.ts'
import { common } from '../../scenarios/region.scenario.ts'

export default {
  'replication-lag': scenario('Region failover: the newest snapshot was not replicated in time', {
    ...common,
    steps: [
      runbook('backup'),
      wait('5s', 'clients write what only the second backup has'),
      step('the region is lost after a backup', withSession(loseRegion), {
        uses: [runbook('backup'), regionLost(), runbook('region-failover')],
      }),
    ],
  }),
}

async function loseRegion(drill: Session): Promise<void> {
  await drill.startNewInstances()
  const copied = Date.now()
  await drill.runProcedure('backup')
  await drill.inject(regionLost({ lag: `${Date.now() - copied}ms` }))
  await drill.runProcedure('region-failover')
  await drill.served()
}
