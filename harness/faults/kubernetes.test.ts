import { expect, test } from 'vitest'
import type { PlannedFault } from './fault.ts'
import { KUBERNETES_FAULTS } from './kubernetes.ts'

/** `drained` probes only its first node: a disruption budget may block the others. */
const each = KUBERNETES_FAULTS.filter(({ name }) => name !== 'drained')

test.each(each)('the witness of $name probes each selected node', (kind) => {
  const probesOf = (...on: PlannedFault['on']) =>
    kind.witness({} as never, { id: 1, kind, on, settings: {}, found: {} } as never)
  expect(probesOf('vault-0')).toHaveLength(1)
  expect(probesOf('vault-0', 'vault-1')).toHaveLength(2)
})
