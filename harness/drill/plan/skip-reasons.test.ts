import { expect, test } from 'vitest'
import { DEFAULT_PROJECT } from '../../project/project.ts'
import { ProjectFile } from '../../project/schema.ts'
import { type Scenario, scenario } from '../scenario.ts'
import { checkScenario } from './check-scenario.ts'
import { findSkipReason } from './skip-reasons.ts'
import { resolveSystem } from './system.ts'

type Requirement = NonNullable<Scenario['requires']>[number]

const requiring = (...requires: Requirement[]) => scenario('', { objectives: [], requires })

function findWhy(requirement: Requirement, settings: object = {}) {
  const file = ProjectFile.parse({ objectives: { rto: '1h', rpo: '1h' }, ...settings })
  const system = resolveSystem({ ...DEFAULT_PROJECT, ...file })
  return findSkipReason('', requiring(requirement), system, {
    servers: [{ product: file.server.product ?? 'vault' }],
  })?.why
}

test.each<[Requirement, object, string]>([
  ['vault', { server: { product: 'openbao' } }, 'runs only on vault'],
  ['threeNodesOrMore', { server: { nodes: 1 } }, 'needs at least 3 nodes'],
  ['tls', { site: { tls: false } }, 'needs TLS'],
  ['autoRestart', { site: { service: { restart: 'no' } } }, 'needs automatic restarts'],
  ['startLimit', { site: { service: { restart: 'no' } } }, 'needs automatic restarts'],
  ['startLimit', { site: { service: { 'start-limit-burst': 0 } } }, 'hits its start limit'],
])('a scenario that requires %s is skipped with %j', (requirement, settings, why) => {
  expect(findWhy(requirement)).toBeUndefined()
  expect(findWhy(requirement, settings)).toContain(why)
})

test('a scenario cannot require both products', () => {
  expect(() => checkScenario('', requiring('vault', 'openbao'))).toThrow('at most one product')
})

test('a scenario is not applicable only if the engine lacks a feature that it uses', () => {
  const system = resolveSystem(DEFAULT_PROJECT)
  const lacks = { freezer: 'cgroups not configured' }
  expect(findSkipReason('', requiring('freezer'), system, { lacks })?.why).toBe(
    'needs a container engine that can freeze a container',
  )
  expect(findSkipReason('', requiring('hangingWrites'), system, { lacks })).toBeUndefined()
})
