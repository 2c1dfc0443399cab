import type { Cluster } from '../../cluster/cluster.ts'
import { completeJoin, requestJoin, waitForNodeHealth } from '../../cluster/form-cluster.ts'
import { seconds } from '../../lib/time.ts'
import { NotYet, until } from '../../lib/until.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { SERVERS_ADDED } from '../record/effects.ts'

/**
 * Adds the lost and the empty servers after a procedure that is meant to end without them, because
 * the later checks need all nodes. Call it only after the postcondition of that procedure.
 */
export async function addMissingServers(
  cluster: Cluster,
  events: EventLog,
  signal: AbortSignal,
): Promise<void> {
  const { machine, data } = cluster
  const healths = await cluster.healths()
  const exists = await Promise.all(cluster.nodes.map(machine.exists))
  const missing = cluster.nodes.filter(
    (node, i) => !exists[i] || healths.get(node) === 'uninitialized',
  )
  if (missing.length === 0) return
  const title = `the return to ${cluster.nodes.length} servers`
  const saw = `the procedure is meant to end without ${missing.join(', ')}, so the drill added them`
  events.add({ type: 'check', kind: 'fact', id: SERVERS_ADDED, title, outcome: 'not-checked', saw })
  const add = async (node: string) => {
    if (!(await machine.exists(node))) await machine.provide(node)
    const join = async () => {
      const state = (await cluster.healths()).get(node)
      if (state === undefined) throw new NotYet(`${node} is unreachable`)
      if (state !== 'uninitialized') return
      await requestJoin(cluster, node, await cluster.waitForLeader(signal), signal)
    }
    await until(`${node} joins`, join, { withinMs: seconds(60), signal })
    if (data.options.seal === 'shamir') await completeJoin(cluster, node, data.keys, signal)
    await waitForNodeHealth(cluster, node, 'standby', signal)
  }
  await Promise.all(missing.map(add))
}
