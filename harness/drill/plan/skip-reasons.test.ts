import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CHECKOUT } from '../../../tests/support/checkout.ts'
import { slo } from '../../project/objective-factories.ts'
import { DEFAULT_PROJECT, loadProject } from '../../project/project.ts'
import { ProjectFile } from '../../project/schema.ts'
import { type Scenario, scenario } from '../scenario/scenario.ts'
import { runbook } from '../scenario/steps.ts'
import { readCatalogue } from './catalogue.ts'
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

test.each([
  ['backup-on-node', 'needs backups in a bucket'],
  ['retention', undefined],
])('with the backup job of the case %s, a fault of the bucket: %s', async (name, why) => {
  const project = loadProject(join(CHECKOUT, 'tests/cases', name, 'vault-drill.yaml'))
  const deleted = (await readCatalogue([], project)).scenarios.get('deleted-backups') as Scenario
  expect(findSkipReason('', deleted, resolveSystem(project))?.why.split(',')[0]).toBe(why)
})

test('a scenario cannot require both products', () => {
  expect(() => requiring('vault', 'openbao')).toThrow('at most one product')
})

test('a scenario is not applicable only if the engine lacks a feature that it uses', () => {
  const system = resolveSystem(DEFAULT_PROJECT)
  const lacks = { freezer: 'cgroups not configured' }
  expect(findSkipReason('', requiring('freezer'), system, { lacks })?.why).toBe(
    'needs a container engine that can freeze a container',
  )
  expect(findSkipReason('', requiring('memory'), system, { lacks })).toBeUndefined()
})

const loading = (perSecond: number, rest?: Partial<Scenario>) =>
  scenario('', { objectives: [], load: { perSecond, lengthMs: 1000, writes: 0 }, ...rest })

test.each<[string, Scenario, number, string?]>([
  ['a load of 250 requests a second', loading(250), 2],
  ['a load of 251', loading(251), 3],
  ['a load with a procedure', loading(90, { steps: [runbook('backup')] }), 2],
  [
    'an SLO during a procedure',
    loading(90, { steps: [runbook('backup', { objectives: [slo()] })] }),
    3,
  ],
  ['a load in Kubernetes', loading(90), 3, 'kubernetes'],
])('%s needs its cores', (_, tested, cores, on = 'docker') => {
  const system = resolveSystem(DEFAULT_PROJECT, { on })
  expect(findSkipReason('', tested, system, { cores })).toBeUndefined()
  expect(findSkipReason('', tested, system, { cores: cores - 1 })?.why).toBe(
    `needs ${cores} cores to measure latency, and this host has ${cores - 1}`,
  )
})

test('two cores suffice for the suites smoke and nightly in Docker', async () => {
  const project = loadProject(join(CHECKOUT, 'vault-drill.yaml'))
  const { scenarios } = await readCatalogue([], project)
  const tooLarge = [...scenarios].filter(([name, each]) =>
    findSkipReason(name, each, resolveSystem(project), { cores: 2 })?.why.includes('cores'),
  )
  expect(tooLarge.map(([name, { suites }]) => `${name}: ${suites}`)).toEqual([
    'load-slo:node-replaced: weekly',
    'load-slo:backup: weekly',
  ])
})
