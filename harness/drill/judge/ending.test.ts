import { expect, test } from 'vitest'
import {
  DISTURBED,
  error,
  fault,
  type Parts,
  probe,
  request,
  smallFacts,
  smallRun,
  step,
  traffic,
  transfer,
} from '../../../tests/records/small-run.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import type { Operation } from '../../verdict/record/record.ts'
import { findDrillEnding } from './ending.ts'

const refusals = (length: number) => [
  request('read', 1),
  ...Array.from({ length }, (_, i) => request(i % 2 ? 'read' : 'write', 2 + i, { status: 403 })),
  probe('a', 99),
]
const lastWriteAt = (call: number) => ({ plan: traffic().plan, history: [request('write', call)] })
const STEP_FAILS = error(12_000, 'cluster', 'step-failed')

test.each<[string, Parts, string]>([
  ['19 requests are refused at the end', { history: refusals(19) }, ''],
  ['20 requests are refused at the end', { history: refusals(20) }, 'error token-refused'],
  [
    'a restore has lost the token',
    { history: refusals(20), events: [transfer('restore', 1, 2)] },
    '',
  ],
  [
    'a failed step leaves the token refused',
    { history: refusals(20), events: [step(1, 2), STEP_FAILS] },
    'failed cluster-error',
  ],
  ['the clients are silent for 10 s', lastWriteAt(50_000), ''],
  ['the clients are silent for longer', lastWriteAt(49_999), 'error clients-silent'],
  [
    'the cluster fails with the first fault',
    { events: [fault(5), error(5, 'cluster', 'other')] },
    'error bad-start',
  ],
  [
    'the cluster fails between two faults',
    { events: [fault(4), error(5, 'cluster', 'other'), fault(6)] },
    'failed cluster-error',
  ],
  [
    'the cluster fails after a good step',
    { events: [step(1, 2), error(5, 'cluster', 'other')] },
    'error bad-start',
  ],
  [
    'the cluster fails after a failed step',
    { events: [step(1, 2), step(2, 3, { outcome: 'failed' }), error(5, 'cluster', 'other')] },
    'failed cluster-error',
  ],
  [
    'a wait times out after a good step',
    { events: [step(1, 2), error(5, 'cluster', 'timeout')] },
    'failed cluster-error',
  ],
  [
    'the harness fails after the cluster',
    { events: [STEP_FAILS, error(13_000, 'harness', 'other')] },
    'error harness-error',
  ],
  [
    'a step fails on a disturbed host',
    { host: DISTURBED, events: [STEP_FAILS] },
    'failed cluster-error',
  ],
  [
    'a wait runs out on a disturbed host',
    { host: DISTURBED, events: [fault(1), error(12_000, 'cluster', 'timeout')] },
    'inconclusive disturbed',
  ],
])('how a run ends when %s', (_, parts, expected) => {
  const ending = findDrillEnding(smallFacts(parts))
  expect(ending ? `${ending.result} ${ending.reason}` : '').toBe(expected)
})

test('a watch that was killed cannot pass', () => {
  const cluster = { cluster: 'staging', address: 'https://kv', clusterId: 'c1' }
  const watch = { ...cluster, nodes: [], path: '', perSecond: 2 }
  const run = smallRun({ plan: { kind: 'watch', watch }, history: [request('write', 5000)] })
  expect(judgeRun({ ...run, events: run.events.slice(0, -1) })).toMatchObject({
    result: 'inconclusive',
    reasons: ['short-watch'],
    because: 'The watch was killed after 5 s, so its last writes were not read back.',
  })
})

test.each<[string, Operation, boolean]>([
  ['a read-back has succeeded', request('read-back', 9), true],
  ['a read-back has failed', request('read-back', 9, { outcome: 'unknown' }), false],
  ['the read-back begins', request('read-back', 10), false],
])('whether an error of the harness is late when %s', (_, read, isLate) => {
  const facts = smallFacts({ history: [read], events: [error(10, 'harness', 'other')] })
  expect(findDrillEnding(facts)?.isLate).toBe(isLate)
})
