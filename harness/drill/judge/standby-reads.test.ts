import { expect, test } from 'vitest'
import {
  fault,
  healed,
  probe,
  request,
  smallFacts,
  step,
  traffic,
} from '../../../tests/records/small-run.ts'
import { checkRecord } from '../../../tests/support/check-record.ts'
import type { Event, Operation } from '../../verdict/record/record.ts'
import { inferMayLag } from './standby-reads.ts'
import { buildDrillTimeline } from './timeline.ts'

/** The leader is frozen from 1 s to 10 s, and is a standby afterwards. */
const history: readonly Operation[] = [
  { ...request('health', 900, { end: 910 }), value: 'leader' },
  { ...request('health', 1000, { end: 2000 }), outcome: 'unknown' },
  { ...request('health', 8900, { end: 9900 }), outcome: 'unknown' },
  { ...request('health', 10_000, { end: 10_010 }), value: 'standby' },
]

test.each([
  ['ends while the former leader is frozen', 3000, request('read', 5000, { end: 5010 }), false],
  [
    'is sent to the frozen leader, and ends later',
    3000,
    request('read', 5000, { end: 10_005 }),
    true,
  ],
  ['follows the thaw', 3000, request('read', 12_000, { end: 12_010 }), true],
  ['stays on its connection', undefined, request('read', 40_000, { end: 40_010 }), true],
  ['connects soon after the step-down', undefined, request('fresh', 20_000, { end: 20_010 }), true],
  [
    'connects long after the step-down',
    undefined,
    request('fresh', 40_000, { end: 40_010 }),
    false,
  ],
])('whether a read may lag that %s', (_, reachableMs, read, mayLag) => {
  const standbyReads = reachableMs === undefined ? {} : { reachableMs }
  const record = { ...checkRecord('freeze', { plan: { standbyReads } }), history }
  expect(inferMayLag(record, buildDrillTimeline(record))(read)).toBe(mayLag)
})

const LEADS = [probe('a', 990, 'leader'), probe('a', 19_990, 'leader')]
const STEPS_DOWN = [...LEADS, probe('a', 20_100, 'standby')]
const killed = (kind: string) => [fault(10_000, { kind }), healed(10_000, 12_010)]

/** Clients are not served from 10 s to 12 s. The last column has the first and last call that may lag. */
test.each<[string, readonly Operation[], readonly Event[], readonly number[]]>([
  ['the leader steps down', STEPS_DOWN, [], [19_980, 23_100]],
  [
    'the former leader is sealed',
    [...STEPS_DOWN, probe('a', 21_000, 'sealed')],
    [],
    [19_980, 21_010],
  ],
  ['the leader restarts', [...STEPS_DOWN, probe('a', 20_050)], [], []],
  ['the load balancer is healed', LEADS, killed('balancer-killed'), [11_890, 15_010]],
  ['a server is healed', LEADS, killed('kill'), []],
  [
    'a step ends 1 s before the outage',
    LEADS,
    [step(1, 2), step(10_000, 11_010)],
    [11_890, 15_010],
  ],
  ['steps run at other times', LEADS, [step(10_000, 11_009), step(12_011, 13_000)], []],
  [
    'an election ends the outage',
    [probe('b', 1, 'leader'), probe('a', 11_000, 'leader'), ...LEADS.slice(1)],
    [step(10_000, 12_000)],
    [],
  ],
])('when the load balancer may reach a standby, if %s', (_, probes, events, edges) => {
  const { plan, history } = traffic([10_000, 12_000])
  const { mayLag } = smallFacts({
    plan: { ...plan, standbyReads: { reachableMs: 3000 } },
    history: [...history, ...probes],
    events,
  })
  const calls = Array.from({ length: 3000 }, (_, i) => 10 * i).filter((call) =>
    mayLag(request('read', call)),
  )
  expect([...calls.slice(0, 1), ...calls.slice(-1)]).toEqual(edges)
})

test('a node may lag unless it leads during the whole request', () => {
  const { mayLag } = smallFacts({ plan: { standbyReads: {} }, history: LEADS })
  const reads = [999, 1000, 19_990, 19_991].map((call) => request('standby', call, { via: 'a' }))
  expect(reads.map(mayLag)).toEqual([true, false, false, true])
})

test('a stale read is as old as the first acknowledged change that it lacks', () => {
  const read = (call: number, version: number, value: string | null = 'a') =>
    request('standby', call, { via: 'b', version, value })
  const history = [
    ...[request('write', 0, { version: 1 }), request('write', 990, { version: 2 })],
    ...[read(1000, 1), read(1200, 1), read(1300, 2), request('read', 1900, { version: 1 })],
    request('register', 1100, { f: 'delete', outcome: 'unknown' }),
    request('register', 1990, { f: 'delete' }),
    ...[read(2300, 2), read(2900, 2, null)],
  ]
  expect(smallFacts({ plan: { standbyReads: {} }, history }).staleReads).toEqual({
    count: 2,
    maxAgeMs: 300,
  })
})

test.each([
  ['closes the connections to a former leader', undefined, [false, false, false, false]],
  ['keeps them', 'open', [true, false, true, false]],
  ['also uses the standbys', 'all', [true, true, true, true]],
] as const)('which reads may lag behind a load balancer that %s', (_, always, expected) => {
  const plan = { standbyReads: { reachableMs: 3000, always } }
  const { mayLag } = smallFacts({ plan, history: [...LEADS, probe('a', 20_050)] })
  const reads = [request('read', 5000), ...[5000, 22_000, 24_000].map((at) => request('fresh', at))]
  expect(reads.map(mayLag)).toEqual(expected)
  expect(mayLag(request('read-back', 5000))).toBe(false)
})
