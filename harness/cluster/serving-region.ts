import type { Cluster } from './cluster.ts'

/** Calls `act` with the cluster of the region that DNS currently points to. */
export async function inServingRegion<T>(
  cluster: Cluster,
  act: (serving: Cluster) => Promise<T>,
): Promise<T> {
  const serving = (await cluster.can.regions?.serving()) ?? cluster
  try {
    return await act(serving)
  } finally {
    if (serving !== cluster) serving.close()
  }
}
