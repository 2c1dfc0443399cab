import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { restartNode } from '../../cluster/form-cluster.ts'
import { readAppliedIndex } from '../../cluster/replication.ts'
import { explainStoppedServers } from '../../cluster/stopped-servers.ts'
import { isBug } from '../../lib/error-message.ts'
import { formatMs, minutes, seconds } from '../../lib/time.ts'
import { describeLastSeen, NotYet, until } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import { type Check, runCheck } from './check.ts'

/** A standby that applies no entry for this long is disconnected, however busy the host is. */
const PROGRESS_WITHIN_MS = seconds(20)

/**
 * After a restore, restarts a standby (or the only node) and checks that it catches up. A restore
 * can leave old cluster certificates in the nodes' memory, so that a restarted node cannot rejoin
 * (hashicorp/vault #31742). Call this on a healthy cluster, after the clients have stopped.
 * @returns `false` if the node did not catch up
 */
export async function checkRestartAfterRestore(
  cluster: Cluster,
  events: EventLog,
  signal: AbortSignal,
): Promise<boolean> {
  const restore = ofType(events.all, 'restore').at(-1)
  if (restore === undefined) return true
  const step = ofType(events.all, 'step').find(({ to }) => to >= restore.to)
  const procedure = step?.procedure ?? 'that restored the snapshot'
  const title =
    cluster.nodes.length === 1
      ? 'the only node acknowledges writes after a restart'
      : 'a restarted standby catches up'
  const node = (await findLongestRunningStandby(cluster)) ?? (await cluster.waitForLeader(signal))
  const observe = async () => {
    const from = events.clock.now()
    try {
      const findObstacle = () => explainStoppedServers(cluster, { all: [node] })
      await restartNode(cluster, node, { withinMs: minutes(1), signal, findObstacle })
      await waitUntilCaughtUp(cluster, node, signal)
    } catch (error) {
      if (isBug(error) || cluster.isPlatformError(error)) throw error
      const hint =
        'Add a step to your procedure that restarts each node that was running during the restore'
      throw new Error(
        `${node} did not apply a new write after its restart: ${describeLastSeen(error)}. ${hint}`,
      )
    }
    return `${node} caught up within ${formatMs(events.clock.now() - from)}`
  }
  const check: Check = { kind: 'postcondition', id: 'restarted-standby', procedure, title, observe }
  return (await runCheck(check, { cluster, events, signal })).outcome === 'met'
}

/** Returns the standby with the longest uptime, which the procedure has least likely restarted. */
async function findLongestRunningStandby(cluster: Cluster): Promise<string | undefined> {
  const starts = (await cluster.standbys()).map(async (node) => {
    return { node, at: Date.parse((await cluster.server(node).state())?.startedAt ?? '') }
  })
  return (await Promise.all(starts)).toSorted((a, b) => a.at - b.at)[0]?.node
}

/** Waits until a node has applied a new write. Times out only when the node makes no progress. */
async function waitUntilCaughtUp(cluster: Cluster, node: string, signal: AbortSignal) {
  const withinMs = PROGRESS_WITHIN_MS + cluster.loadMs + cluster.electionSlackMs
  const wait = { withinMs, everyMs: 100, signal }
  const appliedBy = (name: string) => readAppliedIndex(cluster, name)
  /** Writes a secret, and returns the leader's applied index. */
  const write = async () => {
    const leader = await cluster.waitForLeader(signal)
    await cluster.vault(leader).call('POST', `${CLIENT_PATH}ready`, { body: { data: {} } })
    return appliedBy(leader)
  }
  const target = await until('the leader acknowledges a write', write, wait)
  let applied = await until(`${node} reports its index`, () => appliedBy(node), wait)
  while (applied < target) {
    const advance = async () => {
      const [ofLeader, now] = [await write(), await appliedBy(node)]
      if (now > applied) return now
      throw new NotYet(
        `it stayed at Raft index ${now} for ${formatMs(wait.withinMs)}, while the leader went on to ${ofLeader}`,
      )
    }
    applied = await until(`${node} applies a write`, advance, wait)
  }
}
