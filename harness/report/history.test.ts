import { describe, expect, test } from 'vitest'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { buildHistogram, buildTrends, type PastResult, toPastResult } from './history.ts'

const past = (recoveriesMs: readonly number[], results = ''): readonly PastResult[] =>
  recoveriesMs.map((recoveryMs, i) => ({
    run: String(i),
    started: String(i),
    scenario: 'leader-crash',
    product: 'openbao',
    version: '2.6.2',
    result: results[i] === 'x' ? 'failed' : 'passed',
    recoveryMs,
  }))

describe('a recovery', () => {
  test.each([
    [
      'got slower when it took far longer than usual',
      [2, 2.2, 1.9, 2.1, 2, 3.4],
      { newestMs: 3.4, usualMs: 2, compared: 5 },
    ],
    ['is as usual within the spread of an election', [2, 2.2, 1.9, 2.1, 2, 2.7], undefined],
    ['is not judged by a few runs', [2, 2.2, 1.9, 2.1, 9], undefined],
    [
      'is compared with the newest 30 runs',
      [...Array(30).fill(1), ...Array(30).fill(2), 2.5],
      undefined,
    ],
  ])('%s', (_, recoveries, slower) => {
    expect(buildTrends(past(recoveries))).toMatchObject([{ slower }])
  })
})

describe('a scenario', () => {
  test.each([
    ['is unstable when it fails now and then', '..x...x..', 4],
    ['is not unstable when it broke and was fixed', '...xxx...', undefined],
  ])('%s', (_, results, changes) => {
    expect(buildTrends(past(Array(results.length).fill(2000), results))).toMatchObject([
      { changes },
    ])
  })
})

test('a histogram counts each value once, in bins of a round width', () => {
  expect(buildHistogram([1650, 1990, 2000, 2640, 3130])).toEqual([
    { from: 1600, to: 1800, count: 1 },
    { from: 1800, to: 2000, count: 1 },
    { from: 2000, to: 2200, count: 1 },
    { from: 2200, to: 2400, count: 0 },
    { from: 2400, to: 2600, count: 0 },
    { from: 2600, to: 2800, count: 1 },
    { from: 2800, to: 3000, count: 0 },
    { from: 3000, to: 3200, count: 1 },
  ])
})

test.each([
  ['leaves out assumed time', { value: 340_000, assumedMs: 300_000 }, 40_000],
  ['has no time for an outage that did not end', { value: 1850, hasEnded: false }, undefined],
])('a trend %s', (_, measured, expected) => {
  const rto = { id: 'rto', kind: 'recovery', isInformational: false, result: 'met' } as const
  const verdict = {
    ...judgeRun(readKeptRun('leader-crash')),
    objectives: [{ ...rto, ...measured }],
  }
  expect(toPastResult('', '', { verdict, first: undefined }).recoveryMs).toBe(expected)
})
