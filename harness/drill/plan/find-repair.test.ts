import { expect, test } from 'vitest'
import { DEFAULT_PROJECT } from '../../project/project.ts'
import { readCatalogue } from './catalogue.ts'
import { findRepair } from './find-repair.ts'

const { scenarios } = await readCatalogue([], DEFAULT_PROJECT)

test.each([
  ['host-destroyed', 'all', 3, 3, 'restore-cluster'],
  ['host-destroyed', 'vault-2', 1, 3, 'replace-node'],
  ['host-destroyed', 'vault-1', 1, 1, 'restore-cluster'],
  ['host-destroyed', 'vault-1,vault-2', 2, 3, undefined],
  ['kill', 'leader', 1, 3, 'start-nodes'],
] as const)('%s %s, on %i of %i nodes, is repaired by %s', (kind, selector, hosts, nodes, name) => {
  const fault = { kind, selector, hosts, nodes, seal: 'awskms' } as const
  expect(findRepair([...scenarios.values()], fault)).toBe(name)
})
