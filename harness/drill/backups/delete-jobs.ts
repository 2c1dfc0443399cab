import type { Cluster } from '../../cluster/cluster.ts'
import { seconds } from '../../lib/time.ts'

const SELECTORS = {
  /** A finished Job would block the next one of its name. */
  complete: 'status.successful=1',
  /** Kubernetes keeps retrying a Job after its procedure has ended. */
  incomplete: 'status.successful=0 --cascade=foreground',
}

/** Deletes the Kubernetes Jobs that a backup procedure has left, if the cluster can have any. */
export async function deleteJobs(cluster: Cluster, which: keyof typeof SELECTORS): Promise<void> {
  if (!cluster.can.workloads) return
  const host = await cluster.operator()
  await host.script(`kubectl delete jobs -A --field-selector ${SELECTORS[which]}`, seconds(90))
}
