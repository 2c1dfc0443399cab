import { expect, test } from 'vitest'
import { latency } from '../../project/objective-factories.ts'
import { DEFAULT_PROJECT as project } from '../../project/project.ts'
import { k6 } from '../load/k6.ts'
import { planLoad } from './plan-load.ts'

test('a load with enough requests stays as it is', () => {
  expect(planLoad('a', k6(), [latency(99, '50ms')], { project })).toEqual(k6())
})

test('a lower rate makes it longer', () => {
  const slower = { ...project, objectives: { ...project.objectives, latency: { rate: 20 } } }
  const planned = planLoad('a', k6(), [latency(99, '50ms')], { project: slower })
  expect(planned).toMatchObject({ perSecond: 20, lengthMs: 55_000 })
})

test('a limit for lists adds enough of them', () => {
  const planned = planLoad('a', k6(), [latency(99, '100ms', { operation: 'list' })], { project })
  expect(planned).toMatchObject({ lists: 0.05, lengthMs: 245_000 })
})

test.for([
  ['replaces the key-value load', k6(), 'shop.ts'],
  ["yields to the scenario's", k6('pki'), 'pki'],
  ['does not replace a doubling load', k6({ doublings: 1 }), undefined],
] as const)("the project's script %s", ([, load, name]) => {
  const { script } = planLoad('a', load, [], { project: { ...project, load: 'shop.ts' } })
  expect(script?.name).toBe(name)
})
