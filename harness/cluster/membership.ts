import type { Cluster } from './cluster.ts'
import type { VaultApi } from './vault/api.ts'

/** The nodes of one Raft cluster. A cluster restored from another one has the same ID. */
export type Members = { readonly id: string; readonly nodes: readonly string[] }

/**
 * Groups the nodes by their Raft cluster. Sealed nodes report no cluster ID, and are omitted. Two
 * leaders with the same ID count as one cluster only if they have the same Raft peers, in which
 * case one of them has not yet noticed an election.
 */
export async function findClusters(cluster: Cluster): Promise<readonly Members[]> {
  const asked = await Promise.all(cluster.nodes.map((node) => readMembership(cluster.vault(node))))
  const byId = Map.groupBy(asked.flat(), ({ id }) => id)
  const groups = [...byId].map(async ([id, members]) => {
    const leaders = members.filter(({ isLeader }) => isLeader)
    const peers =
      leaders.length > 1 ? leaders.map(({ node }) => readPeerIds(cluster.vault(node))) : []
    // After a split brain, list only the leaders: the ID does not show whom a standby follows.
    const isSplit = new Set((await Promise.all(peers)).flat()).size > 1
    const parts = isSplit ? leaders.map((leader) => [leader]) : [members]
    return parts.map((part) => ({ id, nodes: part.map(({ node }) => node) }))
  })
  return (await Promise.all(groups)).flat()
}

/** @example the nodes belong to 2 clusters: vault-1 (ID 5e1f07c2) and vault-3 (ID 90ab44d1) */
export function describeClusters(clusters: readonly Members[]): string {
  const parts = clusters.map(({ id, nodes }) => `${nodes.join(', ')} (ID ${id.slice(0, 8)})`)
  return `the nodes belong to ${clusters.length} clusters: ${parts.join(' and ')}`
}

/** Reads a node's cluster ID and role. Returns `[]` if the node is unreachable or has no ID. */
async function readMembership(api: VaultApi) {
  type Response = { readonly cluster_id?: string; readonly standby: boolean }
  const path = 'sys/health?standbyok=true&perfstandbyok=true&haunhealthycode=200'
  const response = await api.call<Response>('GET', path, { withinMs: 1000 }).catch(() => undefined)
  if (!response?.cluster_id) return []
  return [{ node: api.name, id: response.cluster_id, isLeader: !response.standby }]
}

/** Returns a leader's Raft peers as one string, or `[]` on an error, such as after a step-down. */
async function readPeerIds(api: VaultApi): Promise<readonly string[]> {
  type Response = { data: { config: { servers: readonly { node_id: string }[] } } }
  const response = await api
    .call<Response>('GET', 'sys/storage/raft/configuration', { withinMs: 2000 })
    .catch(() => undefined)
  const ids = response?.data.config.servers.map(({ node_id }) => node_id)
  return ids === undefined ? [] : [ids.toSorted().join()]
}
