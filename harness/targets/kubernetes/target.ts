import type { Target } from '../../cluster/target.ts'
import type { Product } from '../../record/plan.ts'

/** The pods of the StatefulSet. */
export const nodesOf = (product: Product): readonly string[] =>
  [0, 1, 2].map((i) => `${product}-${i}`)

/** A Helm release in a disposable Kubernetes with three worker machines. */
export const KUBERNETES: Target = {
  name: 'kubernetes',
  title: 'Kubernetes',
  offers: ['process', 'machine', 'power', 'pods', 'drain'],
  operator: { platform: 'kubernetes', stubs: [] },
  nodes: 3,
  nodesOf,
  lacks({ nodes = 3, settings, secondAudit }) {
    if (nodes !== 3) return `${nodes} nodes`
    return settings || secondAudit ? 'a server configuration of its own' : undefined
  },
  cores: 2,
}
