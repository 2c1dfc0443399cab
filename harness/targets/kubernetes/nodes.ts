import type { Product } from '../../record/plan.ts'

/** The pods of the StatefulSet. */
export const nodesOf = (product: Product): readonly string[] =>
  [0, 1, 2].map((i) => `${product}-${i}`)
