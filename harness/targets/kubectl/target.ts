import { namesOf } from '../../cluster/cluster.ts'
import type { Target } from '../../cluster/target.ts'

/** The user's own Kubernetes, through their `kubectl`. It offers only a fault that heals itself. */
export const KUBECTL: Target = {
  name: 'kubectl',
  title: 'your pods',
  offers: ['pods'],
  onlyFaults: {
    'pod-deleted':
      'deletes the pod with a grace period of 1 s, whatever its PodDisruptionBudget says. Its StatefulSet creates another one with the same volume',
  },
  hasNoProcedures: true,
  operator: { platform: 'kubernetes', stubs: [], isReal: true },
  namesOf: (site) => site,
  nodesOf: (_, options) => namesOf(options).hosts,
  lacks: () => undefined,
}
