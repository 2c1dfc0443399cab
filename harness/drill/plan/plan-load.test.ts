import { expect, test } from 'vitest'
import { latency } from '../../project/objective-factories.ts'
import { planLoad } from './plan-load.ts'

const load = { perSecond: 90, lengthMs: 15_000, writes: 0.1 }

test('a load with enough requests stays as it is', () => {
  expect(planLoad(load, [latency(99, 50)], { hasFault: false })).toEqual(load)
})

test('a lower rate makes it longer', () => {
  const planned = planLoad(load, [latency(99, 50)], { rate: 20, hasFault: false })
  expect(planned).toMatchObject({ perSecond: 20, lengthMs: 55_000 })
})

test('a limit for lists adds enough of them', () => {
  const planned = planLoad(load, [latency(99, 100, { operation: 'list' })], { hasFault: false })
  expect(planned).toMatchObject({ lists: 0.05, lengthMs: 245_000 })
})
