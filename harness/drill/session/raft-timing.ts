import type { Cluster } from '../../cluster/cluster.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'

/** Records the Raft timing of each running server, before a step injects its faults. */
export async function recordRaftTiming(
  cluster: Cluster,
  events: EventLog,
  step: number,
): Promise<void> {
  const timings = await cluster.readRaftTimings()
  const now = cluster.now()
  const servers = [...timings].map(([node, { startedAt, reloadedAt, heartbeatMs, leaseMs }]) => ({
    node,
    ageMs: Math.max(0, now - startedAt),
    reloadAgeMs: reloadedAt && Math.max(0, now - reloadedAt),
    heartbeatMs,
    leaseMs,
  }))
  events.add({ type: 'raft-timing', step, servers })
}
