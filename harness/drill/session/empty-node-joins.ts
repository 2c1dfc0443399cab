import type { Cluster } from '../../cluster/cluster.ts'
import {
  completeJoin,
  requestJoin,
  waitForNodeHealth,
  waitUntilLeaderIsKnown,
} from '../../cluster/form-cluster.ts'
import { quoteWeaknesses } from '../../cluster/vault/weaknesses.ts'
import { formatMs, minutes, seconds } from '../../lib/time.ts'
import { ignoreTimeout, NotYet, until } from '../../lib/until.ts'
import { flattenSettings } from '../../project/user-config.ts'
import { type Action, step } from '../scenario/steps.ts'
import { type InternalDrill, withInternals } from './drill-api.ts'

/** An empty server tries each `retry_join` at its start, and then every 2 s. */
const JOINS_WITHIN_MS = seconds(10)

/**
 * Gives a standby an empty disk, and checks that it joins by itself. A procedure cannot show that,
 * because it may join the node by hand. The step does nothing unless your server configuration has
 * `retry_join`.
 * @example steps: [emptyNodeJoins(), incident(hostDestroyed('standby'), { repair: runbook('replace-node') })]
 */
export const emptyNodeJoins = (): Action =>
  step('an empty node joins by retry_join, if that is configured', withInternals(checkJoin))

async function checkJoin({ cluster, signal, check, recordRestart }: InternalDrill): Promise<void> {
  const { options, keys } = cluster.data
  // A block in the wrong place counts too, because its author relies on it.
  if (!flattenSettings(options.config).some(({ name }) => name === 'retry_join')) return
  const [node] = await cluster.standbys()
  if (node === undefined) return
  await recordRestart(node, async () => {
    cluster.touched.add(node)
    await cluster.machine.provide(node)
    const hasJoined = await waitForJoin(cluster, node, signal)
    const why = `${node} was still empty after ${formatMs(JOINS_WITHIN_MS)}`
    await check({ id: 'retry-join', title: 'an empty node joins by retry_join' }, 'yes', () =>
      hasJoined ? 'yes' : why + quoteWeaknesses('node-replacement:standby', options),
    )
    if (!hasJoined) {
      const join = async () => requestJoin(cluster, node, await cluster.waitForLeader(), signal)
      await until(`${node} joins`, join, { withinMs: seconds(30), signal })
    }
    if (options.seal === 'shamir') await completeJoin(cluster, node, keys, signal)
    await waitForNodeHealth(cluster, node, 'standby', signal)
    await waitUntilLeaderIsKnown(cluster, node, signal)
  })
  await cluster.waitUntilHealthy({ signal })
}

/** Returns whether a leader has sent the node its seal configuration, with which each join begins. */
async function waitForJoin(cluster: Cluster, node: string, signal: AbortSignal): Promise<boolean> {
  const readSeal = () =>
    cluster.vault(node).call<{ n?: number }>('GET', 'sys/seal-status', { signal })
  await until(`the new server of ${node} responds`, readSeal, { withinMs: minutes(2), signal })
  const hasSeal = async () => {
    if (!(await readSeal()).n) throw new NotYet('the node has no seal configuration')
    return true
  }
  const wait = { withinMs: JOINS_WITHIN_MS + cluster.loadMs, everyMs: 100, signal }
  return (await until(`${node} joins`, hasSeal, wait).catch(ignoreTimeout)) === true
}
