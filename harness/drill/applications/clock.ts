import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { isBug } from '../../lib/error-message.ts'
import { pause } from '../../lib/until.ts'

/** The value of `DRILL_CLOCK`: the path of a secret whose key `now` is the Unix time in seconds. */
export const CLOCK_PATH = `${CLIENT_PATH}clock`

/**
 * Writes the time to a secret once a second, so that a health check can tell a fresh value from a
 * cached one. Returns when `signal` aborts.
 */
export async function keepTime(
  cluster: Cluster,
  onFailure: () => void,
  signal: AbortSignal,
): Promise<void> {
  const write = (serving: Cluster) => {
    const body = { data: { now: String(Math.floor(cluster.now() / 1000)) } }
    const api = serving.vault('balancer').withToken(cluster.data.clientsToken)
    return api.call('POST', CLOCK_PATH, { body, withinMs: 1000, signal })
  }
  while (!signal.aborted) {
    // Failed writes are expected during an outage.
    await inServingRegion(cluster, write).catch((error) => {
      if (isBug(error)) throw error
      onFailure()
    })
    await pause(1000, signal).catch(() => {})
  }
}
