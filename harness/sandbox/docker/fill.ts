import { SERVICE_UID } from '../../cluster/disks.ts'
import { restartNode, waitForNodeHealth } from '../../cluster/form-cluster.ts'
import { minutes } from '../../lib/time.ts'
import { fillCluster } from '../synthetic/fill.ts'
import type { DockerCluster } from './docker-cluster.ts'

/** The bytes that even a slow host can upload within the default `http_read_timeout` of 30 s. */
const BYTES_WITHIN_TIMEOUT = 600e6

/**
 * Loads the synthetic data into the node that forms the cluster, before the others join. For a large upload, the
 * server is restarted with longer timeouts, and afterwards with its original configuration.
 */
export async function fillFounder(
  cluster: DockerCluster,
  node: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const fill = () => fillCluster(cluster.data, cluster.vault(node), signal)
  if ((cluster.data.options.synthetic?.bytes ?? 0) <= BYTES_WITHIN_TIMEOUT) return fill()
  const server = cluster.server(node)
  const { config: path } = cluster.paths
  const own = String(await server.read(path))
  const restartWith = async (content: string) => {
    await server.put([{ path, content, owner: SERVICE_UID }])
    await restartNode(cluster, node, { withinMs: minutes(2), everyMs: 250, signal })
    await waitForNodeHealth(cluster, node, 'leader', signal)
  }
  await restartWith(withLongTimeouts(own))
  await fill()
  await restartWith(own)
}

const TIMEOUTS = ['http_read_timeout', 'max_request_duration']

/** Sets the timeouts of each TCP listener in an HCL configuration to one hour. */
export const withLongTimeouts = (config: string): string =>
  config
    .replaceAll(new RegExp(`\\b(${TIMEOUTS.join('|')})\\s*=\\s*("[^"]*"|\\d+),?`, 'g'), '')
    .replaceAll(
      /^\s*listener\s+"?tcp"?\s*\{/gm,
      `$&${TIMEOUTS.map((name) => `\n  ${name} = "1h"`).join('')}\n`,
    )
