import { ignoreTimeout, NotYet, pause, until } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'
import {
  waitUntilClusterServes,
  waitUntilLeaderIsKnown,
  waitUntilNodeServes,
  withLastLines,
} from './form-cluster.ts'
import { explainStoppedServers } from './stopped-servers.ts'

/**
 * Returns the node that leads a new cluster. It is not the first one, so that no procedure can rely on
 * that. It is always the same one, so that a fault that names a node has the same effect in each run.
 */
export const chooseFirstLeader = (nodes: readonly string[]): string => nodes[1] ?? nodes[0] ?? ''

/** Whether a procedure that knows only the first node would reach the leader, although there are others. */
export const isLedByFirstNode = (nodes: readonly string[], leader: string): boolean =>
  nodes.length > 1 && leader === nodes[0]

/**
 * Moves the leadership of a used cluster if its first node has it, as after each restore. Any other
 * leader stays, because a handover takes seconds. Call it only while no scenario uses the cluster.
 * @param resign makes a server give up the leadership, by a restart or a step-down
 */
export async function relieveFirstNode(
  cluster: Cluster,
  resign: (node: string) => Promise<void>,
): Promise<void> {
  const leader = await cluster.waitForLeader()
  if (!isLedByFirstNode(cluster.nodes, leader)) return
  await handOver(cluster, leader, resign, undefined)
  await waitUntilClusterServes(cluster, undefined)
}

/** For this time after its step-down, a server cannot shut down, and refuses to lead. */
const STEP_DOWN_PAUSE_MS = 10_000

/** Unlike a restart, this does not begin a new period of tripled timeouts. */
export async function stepDown(
  cluster: Cluster,
  node: string,
  signal?: AbortSignal,
): Promise<void> {
  await cluster.vault(node).call('POST', 'sys/step-down', { signal })
  await pause(STEP_DOWN_PAUSE_MS, signal)
}

/** A handover can fail on a busy host. Any node may then win the election. */
const MAX_HANDOVERS = 5

/**
 * Waits until all nodes are voters, and then moves the leadership to {@link chooseFirstLeader}.
 * @param founder the node that has formed the cluster. It resigns even if it no longer leads.
 * @param resign makes a server give up the leadership, by a restart or a step-down
 */
export async function handOver(
  cluster: Cluster,
  founder: string,
  resign: (node: string) => Promise<void>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const successor = chooseFirstLeader(cluster.nodes)
  const findObstacle = () => explainStoppedServers(cluster, { all: cluster.nodes })
  await cluster.waitUntilHealthy({ signal, findObstacle })
  let leader = founder
  for (let count = 0; leader !== successor; count++) {
    if (count === MAX_HANDOVERS) throw new Error(`${successor} does not take the leadership`)
    const node = leader
    await withLastLines(cluster, node, signal, async () => {
      await replaceLeader(cluster, node, resign, signal)
      await waitUntilNodeServes(cluster, node, { withinMs: 60_000, everyMs: 20, signal })
    })
    // A leader that has just lost its quorum still looks healthy, but no longer serves requests.
    await until('the leader serves', () => cluster.voters(), { withinMs: 60_000, signal })
    leader = await cluster.waitForLeader(signal)
  }
  await Promise.all(cluster.nodes.map((node) => waitUntilLeaderIsKnown(cluster, node, signal)))
}

/**
 * A leader that resigns passes the leadership to the follower with the longest log, and among equals to
 * the one that has joined first. So as many other followers as the quorum allows are frozen until then.
 */
async function replaceLeader(
  cluster: Cluster,
  leader: string,
  resign: (node: string) => Promise<void>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const followers = cluster.nodes.filter((node) => node !== leader)
  const frozen = followers
    .filter((node) => node !== chooseFirstLeader(cluster.nodes))
    .slice(0, followers.length / 2)
  const candidates = followers.filter((node) => !frozen.includes(node))
  const since = cluster.now()
  const hasNewLeader = async () => {
    const timings = await Promise.all(candidates.map((node) => cluster.readRaftTiming(node)))
    if (!timings.some((it) => (it?.electedAt ?? 0) > since)) throw new NotYet('no follower leads')
  }
  // The new leader has no quorum without the frozen nodes, so only its log shows the election.
  const thawInTime = async () => {
    const wait = { withinMs: 10_000, everyMs: 20, signal }
    await until('a follower leads', hasNewLeader, wait).catch(ignoreTimeout)
    await Promise.all(frozen.map((node) => cluster.process.thaw(node)))
  }
  await Promise.all(frozen.map((node) => cluster.process.freeze(node)))
  await Promise.all([resign(leader), thawInTime()])
}
