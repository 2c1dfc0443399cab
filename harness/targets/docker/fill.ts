import { SERVICE_UID } from '../../cluster/disks.ts'
import { nodeIs, restartNode } from '../../cluster/form-cluster.ts'
import { minutes } from '../../lib/time.ts'
import { fillCluster } from '../../synthetic/fill.ts'
import type { DockerCluster } from './docker-cluster.ts'

/** A slow host uploads this much within the listener's default `http_read_timeout` of 30 s. */
const BYTES_WITHIN_TIMEOUT = 600e6

/**
 * Gives the synthetic data to the only node, which leads. For a longer upload, the server runs with a
 * longer timeout, unless its configuration sets one. Afterwards it runs with its own configuration again.
 */
export async function fillFirstNode(
  cluster: DockerCluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const fill = () => fillCluster(cluster.data, cluster.vault(node), signal)
  if ((cluster.data.options.synthetic?.bytes ?? 0) <= BYTES_WITHIN_TIMEOUT) return fill()
  const server = cluster.server(node)
  const { config: path } = cluster.paths
  const own = String(await server.read(path))
  if (own.includes('http_read_timeout')) return fill()
  const restartWith = async (content: string) => {
    await server.put([{ path, content, owner: SERVICE_UID }])
    await restartNode(cluster, node, { withinMs: minutes(2), everyMs: 250, signal })
    await nodeIs(cluster, node, 'leader', signal)
  }
  await restartWith(
    own.replaceAll(/^\s*listener\s+"?tcp"?\s*\{/gm, '$&\n  http_read_timeout = "1h"\n'),
  )
  await fill()
  await restartWith(own)
}
