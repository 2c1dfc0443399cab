import { seconds } from '../lib/time.ts'
import { lastSeen, NeverHappened, NotYet, until } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'
import * as decide from './replication.decide.ts'

/**
 * Checks that nodes soon apply all that the leader has applied now. Autopilot does not show that: it
 * calls a node healthy that is up to `max_trailing_logs` entries behind, even if it gets one snapshot
 * after the other.
 * @param nodes all unless given: one that installs a snapshot may look sealed, or not respond
 * @throws {NotYet} with the first one that stays behind
 */
export async function checkReplication(
  cluster: Cluster,
  signal: AbortSignal | undefined,
  nodes: readonly string[] = cluster.nodes,
): Promise<void> {
  const healths = await cluster.healths()
  const leader = cluster.nodes.find((node) => healths.get(node) === 'leader')
  if (leader === undefined) throw new NotYet('there is no leader')
  const wanted = await appliedIndexOf(cluster, leader)
  const haveApplied = () =>
    decide.haveApplied(wanted, nodes, (node) => appliedIndexOf(cluster, node))
  await until('they follow', haveApplied, { withinMs: seconds(2), signal }).catch((error) => {
    throw error instanceof NeverHappened ? new NotYet(lastSeen(error)) : error
  })
}

/** The last entry of the Raft log that a node has applied. @throws {NotYet} if it reports none */
export async function appliedIndexOf(cluster: Cluster, node: string): Promise<number> {
  type Leader = { readonly raft_applied_index?: number }
  const { raft_applied_index: index } = await cluster.vault(node).call<Leader>('GET', 'sys/leader')
  if (index === undefined) throw new NotYet(`${node} reports no applied index`)
  return index
}
