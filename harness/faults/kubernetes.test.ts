import { expect, test } from 'vitest'
import type { KubernetesCluster } from '../kube/kubernetes-cluster.ts'
import type { PlannedFault } from './fault.ts'
import { KUBERNETES_FAULTS } from './kubernetes.ts'

/** `drained` is seen at its first node: a disruption budget may keep the others. */
const each = KUBERNETES_FAULTS.filter(({ name }) => name !== 'drained')

test.each(each)('a witness looks at each node that $name is aimed at', (kind) => {
  const looksAt = (...on: PlannedFault['on']) =>
    kind.witness({} as KubernetesCluster, { id: 1, kind, on, settings: {}, found: {} } as never)
  expect(looksAt('vault-0')).toHaveLength(1)
  expect(looksAt('vault-0', 'vault-1')).toHaveLength(2)
})
