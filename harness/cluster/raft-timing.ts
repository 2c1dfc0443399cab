import { ignoreTimeout, NotYet, pause, until } from '../lib/until.ts'
import type { Cluster } from './cluster.ts'
import { findSettlingTime, getReloadGapMs, type RaftTiming } from './raft-timing.decide.ts'
import { hasFeature } from './vault/products.ts'

/**
 * Ends the tripled Raft timeouts of all servers that have just started, if their release can do
 * that. A reload also reads certificates and reopens audit files, which could repair a fault. So
 * call this only on a healthy cluster that no scenario is using.
 * @returns the time from which all servers use their configured timeouts, on the cluster's clock
 */
export async function endTripledTimeouts(cluster: Cluster, signal?: AbortSignal): Promise<number> {
  const { raftMultiplier = 1 } = cluster.data.options
  const timings = new Map(await cluster.readRaftTimings())
  const getSettlingTime = (timing: RaftTiming) => findSettlingTime(timing, raftMultiplier)
  const leader = await cluster.waitForLeader(signal)
  const standbys = cluster.nodes.filter((node) => node !== leader)
  const gapMs = getReloadGapMs(1000 * raftMultiplier, standbys.length)
  for (const node of hasFeature(cluster.data, 'raftReload') ? [leader, ...standbys] : []) {
    const reloads = node === leader ? [] : standbys.map((it) => timings.get(it)?.reloadedAt ?? 0)
    const dueAt = Math.max(cluster.now(), ...reloads.map((at) => at + gapMs))
    const timing = timings.get(node)
    if (timing === undefined || getSettlingTime(timing) <= dueAt) continue
    await pause(Math.max(0, dueAt - cluster.now()), signal)
    timings.set(node, (await reloadRaft(cluster, node, signal)) ?? timing)
  }
  return Math.max(0, ...[...timings.values()].map(getSettlingTime))
}

/**
 * Makes a server apply its configured Raft timing. Returns that timing, or `undefined` if the server
 * has not confirmed the reload. Its tripled timeouts then count as lasting for their full time.
 */
export async function reloadRaft(
  cluster: Cluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<RaftTiming | undefined> {
  if (!hasFeature(cluster.data, 'raftReload')) return undefined
  await cluster.reloadServer(node)
  const confirm = async () => {
    const timing = await cluster.readRaftTiming(node)
    if (timing?.reloadedAt === undefined) throw new NotYet('its log has no such line')
    return timing
  }
  const wait = { withinMs: 5000, everyMs: 25, signal }
  return (await until(`${node} has reloaded Raft`, confirm, wait).catch(ignoreTimeout)) ?? undefined
}
