import { expect, test } from 'vitest'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { failover, noOutage, rto } from '../project/objective-factories.ts'
import { isLeftIntact, measuresFailover } from './clusters.ts'

test.each([
  ['made-leader-crash-passed', true],
  ['vault-standby-loss-overloaded', true],
  ['made-fault-not-witnessed', false],
  ['made-step-failed', false],
  ['never-steady', false],
])('after %s, the next scenario may use the cluster: %s', (name, isIntact) => {
  expect(isLeftIntact(judgeRun(readKeptRun(name)))).toBe(isIntact)
})

test('a timeout on a busy host runs again, but may have left a repair half done', () => {
  const verdict = judgeRun(readKeptRun('vault-standby-loss-overloaded'))
  expect(isLeftIntact({ ...verdict, result: 'error', runAgainAlone: true })).toBe(false)
})

test.each([
  ['a failover', failover(5000), true],
  ['a planned step-down', noOutage({ ignoreBelowMs: 5000 }), true],
  ['an RTO', rto(60_000), false],
  ['any outage', noOutage(), false],
])('a limit for %s: a new cluster or not', (_, objective, isNew) => {
  expect(measuresFailover({ objectives: [objective] })).toBe(isNew)
})
