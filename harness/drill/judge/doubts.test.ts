import { expect, test } from 'vitest'
import {
  fault,
  healed,
  type Parts,
  period,
  probe,
  request,
  second,
  smallFacts,
  step,
  traffic,
  transfer,
  witnessed,
} from '../../../tests/records/small-run.ts'
import type { Event } from '../../verdict/record/record.ts'
import { findDoubts } from './doubts.ts'

const FAULT = [fault(10_000, { isFinal: true }), witnessed(10_000)]
const jump = (ms: number): readonly Event[] => [
  { type: 'clock', at: 0, utc: new Date(0).toISOString() },
  { type: 'clock', at: 9000, utc: new Date(9000 + ms).toISOString() },
]
const LOAD = { load: { perSecond: 1, lengthMs: 1, writes: 0 } }
const down = (node: string, at: number) => [0, 100, 200].map((ms) => probe(node, at + ms))
const late = (...events: readonly Event[]) => ({
  ...traffic([30_000, 31_000]),
  events: [period(20_000, 'hold'), ...events],
})
const hang = (from: number, at: number): Event => ({ type: 'unresponsive', node: 'b', from, at })

test.each<[string, Parts, string]>([
  ['the clock of a load drifts by 500 ms', { plan: LOAD, events: jump(500) }, ''],
  ['the clock of a load drifts by more', { plan: LOAD, events: jump(501) }, 'clock-set met'],
  ['the clock of another drill jumps', { events: jump(9000) }, ''],
  [
    'a fault has ended early',
    { events: [{ type: 'doubt', at: 1, kind: 'fault-ended', text: 'it ended' }] },
    'fault-ended all',
  ],
  [
    'a witness sees no fault',
    {
      events: [
        fault(20_000),
        healed(20_000, 21_000),
        { type: 'not-witnessed', at: 1, fault: 1, saw: 'b runs' },
        { type: 'not-witnessed', at: 20_000, fault: 20_000, saw: 'a runs' },
      ],
    },
    'no-witness met',
  ],
  [
    'healing leaves two things',
    { events: [healed(10_000, 11_000, 'a rule', 'a file')] },
    'not-healed met',
  ],
  [
    'one of two snapshots is restored',
    {
      events: [
        transfer('snapshot', 1, 2, 'other'),
        transfer('snapshot', 2, 3),
        transfer('restore', 3, 4),
      ],
    },
    '',
  ],
  [
    'a snapshot is saved after its restore',
    { events: [transfer('snapshot', 2, 4), transfer('restore', 3, 4)] },
    'foreign-snapshot met',
  ],
  ['an outage ends before the steady time', traffic([5000, 6900]), ''],
  ['an outage ends in the steady time', traffic([5000, 7000]), 'early-outage all'],
  ['a node leads from before the steady time', { history: [probe('b', 6989, 'leader')] }, ''],
  [
    'a node leads from the start of the steady time',
    { history: [probe('b', 6990, 'leader')] },
    'early-election all',
  ],
  ['a node leads from the fault on', { history: [probe('b', 9990, 'leader')] }, ''],
  [
    'the leader misses one probe',
    { history: [probe('b', 1, 'leader'), probe('b', 8000), probe('b', 8100, 'leader')] },
    '',
  ],
  ['another node refuses twice', { history: down('b', 5000).slice(1) }, ''],
  ['another node is down at the fault', { history: down('b', 10_000) }, 'node-down all'],
  ['another node is down after the fault', { history: down('b', 10_001) }, 'node-down met'],
  [
    'another node is down during a step',
    { history: down('b', 20_000), events: [step(20_200, 21_000)] },
    '',
  ],
  ['a server hangs in a late outage', late(hang(29_000, 32_000)), 'unexplained-outage met'],
  ['a server hangs at other times', late(hang(20_000, 30_000), hang(31_010, 40_000)), ''],
  [
    'the host is busy in an early outage',
    { ...traffic([5000, 7000]), host: [second(6000, { idle: 0 })] },
    'early-outage met',
  ],
])('the doubts when %s', (_, { events = [], history = [], ...parts }, expected) => {
  const all = { events: [...FAULT, ...events], history: [...history, request('read-back', 60_000)] }
  const doubts = findDoubts(smallFacts({ ...parts, ...all }))
  expect([...new Set(doubts.map(({ reason, about }) => `${reason} ${about}`))].join()).toBe(
    expected,
  )
  if (expected) expect(doubts[0]?.because).toMatchSnapshot()
})
