import { seconds } from '../lib/time.ts'
import { lastSeen, NeverHappened, NotYet, until } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'

/**
 * Each standby that responds soon applies all that the leader has applied now. Autopilot does not
 * show that: it calls a node healthy that is up to `max_trailing_logs` entries behind, even if it
 * gets one snapshot after the other.
 * @returns those standbys
 * @throws {NotYet} with the first one that stays behind
 */
export async function checkStandbysFollow(
  cluster: Cluster,
  signal: AbortSignal | undefined,
): Promise<readonly string[]> {
  const healths = await cluster.healths()
  const leader = cluster.nodes.find((node) => healths.get(node) === 'leader')
  if (leader === undefined) throw new NotYet('there is no leader')
  const standbys = cluster.nodes.filter((node) => healths.get(node) === 'standby')
  const wanted = await appliedIndexOf(cluster, leader)
  const haveApplied = async () => {
    for (const node of standbys) {
      const missing = wanted - (await appliedIndexOf(cluster, node))
      if (missing > 0) throw new NotYet(`${node} is at least ${missing} entries behind`)
    }
  }
  await until('the standbys follow', haveApplied, { withinMs: seconds(2), signal }).catch(
    (error) => {
      throw error instanceof NeverHappened ? new NotYet(lastSeen(error)) : error
    },
  )
  return standbys
}

async function appliedIndexOf(cluster: Cluster, node: string): Promise<number> {
  type Leader = { readonly raft_applied_index?: number }
  return (await cluster.vault(node).call<Leader>('GET', 'sys/leader')).raft_applied_index ?? 0
}
