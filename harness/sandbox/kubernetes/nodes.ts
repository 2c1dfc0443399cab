import type { ClusterOptions, Product } from '../../verdict/record/plan.ts'

/** Lists the pod names of the StatefulSet. */
export const listPodNames = (
  product: Product,
  { nodes = 3 }: ClusterOptions = {},
): readonly string[] => Array.from({ length: nodes }, (_, i) => `${product}-${i}`)
