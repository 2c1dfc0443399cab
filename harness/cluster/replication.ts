import { seconds } from '../lib/time.ts'
import { findLastingProblem, NotYet } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'
import * as decide from './replication.decide.ts'

/**
 * Checks that nodes reach the leader's current applied index within 2 s. Autopilot cannot show
 * this: it calls a node healthy that lags by up to `max_trailing_logs` entries, even if the node is
 * stuck installing snapshots.
 * @param nodes all by default, because a node that installs a snapshot may look sealed or down
 * @throws {NotYet} naming the first node that lags
 */
export async function checkReplication(
  cluster: Cluster,
  signal: AbortSignal | undefined,
  nodes: readonly string[] = cluster.nodes,
): Promise<void> {
  const healths = await cluster.healths()
  const leader = cluster.nodes.find((node) => healths.get(node) === 'leader')
  if (leader === undefined) throw new NotYet('there is no leader')
  const wanted = await readAppliedIndex(cluster, leader)
  const haveApplied = () =>
    decide.haveApplied(wanted, nodes, (node) => readAppliedIndex(cluster, node))
  const lag = await findLastingProblem(haveApplied, { withinMs: seconds(2), signal })
  if (lag !== undefined) throw new NotYet(lag)
}

/** Returns the last Raft index that a node has applied. @throws {NotYet} if it reports none */
export async function readAppliedIndex(cluster: Cluster, node: string): Promise<number> {
  type Leader = { readonly raft_applied_index?: number }
  const { raft_applied_index: index } = await cluster.vault(node).call<Leader>('GET', 'sys/leader')
  if (index === undefined) throw new NotYet(`${node} reports no applied index`)
  return index
}
