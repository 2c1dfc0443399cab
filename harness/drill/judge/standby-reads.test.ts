import { expect, test } from 'vitest'
import { probe, request, smallFacts } from '../../../tests/records/small-run.ts'
import type { Operation } from '../../verdict/record/record.ts'

/** A health check of the node with this Raft ID. The node has another name. */
const says = (nodeId: string, call: number, role: string, end = call + 10): Operation => ({
  ...probe(`host-of-${nodeId}`, call, role),
  nodeId,
  end,
})
const leads = (call: number, end?: number) => says('a', call, 'leader', end)
const follows = (call: number, end?: number) => says('a', call, 'standby', end)
const acknowledges = (nodeId: string | undefined, call: number, end = call + 10) =>
  request('write', call, { nodeId, end })

/** The node `a` serves this read from 1,000 to 1,010 ms. */
const READ = request('read', 1000, { nodeId: 'a' })

const mayLag = (history: readonly Operation[], read = READ): boolean =>
  smallFacts({ plan: { standbyReads: {} }, history }).mayLag(read)

test.each<[string, readonly Operation[]]>([
  ['is a standby before and after it', [follows(900), follows(1100)]],
  ['is a standby, and has acknowledged the last write', [acknowledges('a', 0), follows(900)]],
  ['has just started as a standby', [follows(1100)]],
  [
    'has stepped down, and another node has acknowledged a write',
    [leads(900), acknowledges('b', 950), follows(1100)],
  ],
  [
    'has restarted as a standby, and another node has acknowledged a write',
    [leads(0), probe('host-of-a', 900), acknowledges('b', 950), follows(1100)],
  ],
  [
    'resumes after a failover, and acknowledges an old write late',
    [leads(0), acknowledges('a', 50, 990), acknowledges('b', 500), follows(1100)],
  ],
  [
    'reports being the leader as it ends, and a standby afterwards',
    [leads(0), acknowledges('b', 500), leads(1010), follows(1100)],
  ],
  ['is elected just after it', [acknowledges('b', 0), follows(900), acknowledges('a', 1005)]],
  [
    'is a standby only during it, and another node has acknowledged a write',
    [leads(0), acknowledges('b', 500), follows(1005), leads(1100)],
  ],
  [
    'is a standby, and has acknowledged a delete',
    [follows(900), request('register', 950, { f: 'delete', nodeId: 'a' }), follows(1100)],
  ],
  [
    'is a standby, and has refused a check-and-set',
    [follows(900), { ...acknowledges('a', 950), outcome: 'conflict' }, follows(1100)],
  ],
])('a read may lag if its node %s', (_, history) => {
  expect(mayLag(history)).toBe(true)
})

test.each<[string, readonly Operation[]]>([
  ['leads before and after it', [follows(800), leads(900), leads(1100), follows(1200)]],
  [
    'still reports being the leader, although another node has acknowledged a write',
    [follows(0), leads(900), acknowledges('b', 950), leads(1100), follows(1200)],
  ],
  ['leads, and is never seen again', [leads(900), acknowledges('b', 950)]],
  ['steps down just after it', [acknowledges('a', 0), leads(900), follows(1100)]],
  [
    'steps down, and another node acknowledges a write only during it',
    [acknowledges('a', 0), leads(900), acknowledges('b', 990, 1000), follows(1100)],
  ],
  [
    'steps down, and no write names a node',
    [leads(900), acknowledges(undefined, 950), follows(1100)],
  ],
  [
    'has acknowledged a write, before a health check shows its election',
    [acknowledges('b', 0), follows(900), acknowledges('a', 950), leads(1100)],
  ],
  [
    'leads only between two health checks',
    [acknowledges('b', 0), follows(500), acknowledges('a', 950), follows(1500)],
  ],
  ['has never shown its role', [says('b', 900, 'standby'), acknowledges('c', 950)]],
  ['has only been seen sealed', [says('a', 900, 'sealed'), acknowledges('b', 950)]],
])('a read may not lag if its node %s', (_, history) => {
  expect(mayLag(history)).toBe(false)
})

test.each<[string, Operation]>([
  ['names no node', request('standby', 1000, { via: 'host-of-a' })],
  ['belongs to the read-back', { ...READ, lane: 'read-back' }],
])('a response of a standby may not lag if it %s', (_, read) => {
  expect(mayLag([follows(900), probe('host-of-a', 950, 'standby')], read)).toBe(false)
})

test('no read may lag if standbys forward reads, as those of HashiCorp Vault do', () => {
  expect(smallFacts({ history: [follows(900), follows(1100)] }).mayLag(READ)).toBe(false)
})

test('a stale read is as old as the first acknowledged change that it lacks', () => {
  const read = (call: number, version: number, value: string | null = 'a') =>
    request('standby', call, { via: 'b', nodeId: 'b', version, value })
  const history = [
    says('b', 0, 'standby'),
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
  ['may lag in format 2, if no response names its node', 2, [], true],
  ['is strict in format 2, if another response names its node', 2, [leads(900)], false],
  ['is strict in format 3, even if no response names its node', 3, [], false],
] as const)('a read without a node %s', (_, format, history, expected) => {
  const facts = smallFacts({ plan: { format, standbyReads: {} }, history })
  expect(facts.mayLag(request('read', 1000))).toBe(expected)
  expect(facts.mayLag(request('read-back', 1000))).toBe(false)
})
