import { expect, test } from 'vitest'
import { latency, noOutage } from '../../project/objective-factories.ts'
import { estimateSamplingMs } from './load.decide.ts'

/** 100 requests a second for 20 s, of which every tenth is a write. */
const LINES = Array.from({ length: 2000 }, (_, i) => {
  return { at: 10 * i, ms: 1, ok: true, operation: i % 10 === 0 ? 'write' : 'read' }
})

test.for([
  ['a p99', [latency(95, '50ms'), latency(99, '50ms')], 11_000],
  ['a p99 of writes', [latency(99, '50ms', { operation: 'write' })], 110_000],
  ['an operation that is never sent', [latency(99, '50ms', { operation: 'list' })], 30_000],
  ['a tiny error rate', [{ id: 'errors', kind: 'errors', atMost: 1e-6 }], 300_000],
  ['no enforced limit', [latency(99, '50ms', { informational: true }), noOutage()], 0],
] as const)('the time to measure %s', ([, objectives, ms]) => {
  expect(estimateSamplingMs(objectives, LINES, { from: 10_000, to: 15_000 })).toBe(ms)
})
