import type { Cluster } from './cluster.ts'

/** Acts on the region to which DNS leads clients. With one region, that is the cluster itself. */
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
