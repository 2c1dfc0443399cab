import { checkReplication } from '../../cluster/replication.ts'
import type { Condition } from './condition.ts'
import { eventually, PROBES } from './service.ts'

/** A standby that was stopped is left to `replace-node`. */
export const NO_STANDBY_BEHIND: Condition = {
  id: 'no-standby-behind',
  title: 'each standby that responds applies new writes',
  prepare:
    ({ cluster }) =>
    (signal) =>
      eventually(cluster, signal, async () => {
        const body = { data: {} }
        await cluster.vault('balancer').call('POST', `secret/data/${PROBES}/write`, { body })
        const healths = await cluster.healths()
        const standbys = cluster.nodes.filter((node) => healths.get(node) === 'standby')
        await checkReplication(cluster, signal, standbys)
        return standbys.join(', ')
      }),
}
