import { emptyBucket } from '../../cluster/aws/aws.ts'
import { waitUntilNodeServes } from '../../cluster/form-cluster.ts'
import { seconds } from '../../lib/time.ts'
import type { DockerStack } from './stack.ts'

/**
 * Prepares a cluster for the next scenario: removes the operator's host and the backups. Returns
 * false if the cluster cannot be reused, for example because its configuration has changed.
 */
export async function resetCluster(cluster: DockerStack, restart: boolean): Promise<boolean> {
  const { dns, monitoring, options } = cluster.data
  // An alert, a DNS record or a database user of this scenario could affect the next one.
  const hasMoreState = dns !== undefined || monitoring !== undefined || options.database === true
  const hasExpiredLeases = options.synthetic?.leaseTtlMs !== undefined
  if (hasMoreState || hasExpiredLeases || cluster.wasChanged) return false
  try {
    if (!(await cluster.hasOriginalConfig())) return false
    for (const node of cluster.nodes) {
      if ((await cluster.server(node).memoryLimit()) !== undefined) return false
    }
    if (restart) {
      // Stop all servers first. One that starts while others stop may lose an election, and would
      // carry that state into the next scenario.
      await Promise.all(cluster.nodes.map((node) => cluster.server(node).stop()))
      await Promise.all(cluster.nodes.map((node) => cluster.server(node).start()))
      const wait = { withinMs: seconds(20) }
      await Promise.all(cluster.nodes.map((node) => waitUntilNodeServes(cluster, node, wait)))
    }
    await Promise.all(cluster.nodes.map((node) => cluster.server(node).resetFailed()))
    await cluster.container('operator').remove()
    await emptyBucket(cluster.data.awsUrl, cluster.names.bucket)
    await cluster.waitUntilHealthy({ withinMs: restart ? seconds(20) : seconds(5) })
    return (await cluster.findLeftovers()).length === 0
  } catch {
    return false // the caller starts a new cluster
  }
}
