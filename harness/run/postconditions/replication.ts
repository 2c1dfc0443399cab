import type { Cluster } from '../../cluster/cluster.ts'
import { NotYet } from '../../lib/until.ts'
import type { Condition } from './condition.ts'
import { eventually, PROBES } from './service.ts'

/** A standby that was stopped is left to `replace-node`. */
export const NO_STANDBY_BEHIND: Condition = {
  id: 'no-standby-behind',
  title: 'each standby that responds applies new writes',
  prepare:
    ({ cluster }) =>
    async (signal) => {
      const wanted = await eventually(cluster, signal, async () => {
        const body = { data: {} }
        await cluster.vault('balancer').call('POST', `secret/data/${PROBES}/write`, { body })
        return appliedIndexOf(cluster, await cluster.waitForLeader(signal))
      })
      return eventually(cluster, signal, async () => {
        const healths = await cluster.healths()
        const standbys = cluster.nodes.filter((node) => healths.get(node) === 'standby')
        for (const node of standbys) {
          const missing = wanted - (await appliedIndexOf(cluster, node))
          if (missing > 0) throw new NotYet(`${node} is at least ${missing} entries behind`)
        }
        return standbys.join(', ')
      })
    },
}

async function appliedIndexOf(cluster: Cluster, node: string): Promise<number> {
  type Leader = { readonly raft_applied_index?: number }
  return (await cluster.vault(node).call<Leader>('GET', 'sys/leader')).raft_applied_index ?? 0
}
