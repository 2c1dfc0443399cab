import { unsealJoined, waitForNodeHealth } from '../../cluster/form-cluster.ts'
import type { Initialized } from '../../cluster/vault/api.ts'
import { NotYet, until } from '../../lib/until.ts'
import { formatNodeAddress } from '../../project/network.ts'
import type { DockerStack } from './stack.ts'

/** Joins a running, empty node to the first node. Waits until it is a standby that knows the leader. */
export async function joinLeader(
  cluster: DockerStack,
  node: string,
  { keys }: Initialized,
  signal: AbortSignal | undefined,
): Promise<void> {
  const api = cluster.vault(node)
  const isShamir = cluster.data.options.seal === 'shamir'
  // A restart skips the 5 s until the next auto-unseal retry, but would abort a large data
  // transfer.
  const isRestarted = !isShamir && cluster.loadMs === 0
  const body = {
    leader_api_addr: formatNodeAddress(cluster.nodes[0] ?? '', cluster.names),
    leader_ca_cert: cluster.data.authority.ca,
  }
  await until(
    `${node} joins`,
    async () => {
      await api.call('POST', 'sys/storage/raft/join', { body, signal })
      if (!isRestarted) return
      // A node that restarts before it has the seal configuration can never join.
      const { n = 0 } = await api.call<{ n?: number }>('GET', 'sys/seal-status', { signal })
      if (n === 0) throw new NotYet('it has no seal configuration yet')
    },
    { withinMs: 30_000, everyMs: 20, signal },
  )
  if (isShamir) await unsealJoined(cluster, node, keys, signal)
  if (isRestarted) await cluster.server(node).restart()
  await waitForNodeHealth(cluster, node, 'standby', signal)
  await until(
    `${node} knows the leader`,
    async () => {
      const { leader_address } = await api.call<{ leader_address?: string }>('GET', 'sys/leader', {
        signal,
      })
      if (!leader_address) throw new NotYet('it reports no leader')
    },
    // An OpenBao standby also loads all entities, and does not respond until it is done.
    { withinMs: 30_000 + cluster.loadMs, signal },
  )
}
