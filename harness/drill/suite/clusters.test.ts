import { expect, test } from 'vitest'
import { failover, noOutage, rto } from '../../project/objective-factories.ts'
import { mayReuseCluster, measuresFailover } from './clusters.ts'

test.each([
  ['a failover', failover('5s'), true],
  ['a planned step-down', noOutage({ ignoreBelow: '5s' }), true],
  ['an RTO', rto('1min'), false],
  ['any outage', noOutage(), false],
])('a limit for %s: a new cluster or not', (_, objective, isNew) => {
  expect(measuresFailover({ objectives: [objective] })).toBe(isNew)
})

test.each([
  ['a first attempt', rto('1min'), 'open', true],
  ['a second attempt', rto('1min'), 'again-alone', false],
  ['a failover', failover('5s'), 'open', false],
] as const)('whether %s may get a used cluster', (_, objective, state, wanted) => {
  expect(mayReuseCluster({ objectives: [objective] }, state)).toBe(wanted)
})
