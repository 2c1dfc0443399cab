import { expect, test } from 'vitest'
import { fault, type Parts, period, smallFacts } from '../../../tests/records/small-run.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { EventOf } from '../../verdict/record/record.ts'
import { findTimingDoubts } from './raft-timing.ts'

type Server = EventOf<'raft-timing'>['servers'][number]

const RTO: Objective = {
  id: 'rto',
  kind: 'recovery',
  includesManualSteps: true,
  withinMs: 30_000,
  source: 'a',
}
const REPAIR: Objective = { id: 'repair-time', kind: 'repair', withinMs: 30_000, source: 'a' }
const OLD = { ageMs: 60_000, heartbeatMs: 5000, leaseMs: 2500 }
const FAST = { heartbeatMs: 1000, leaseMs: 500 }

/** The timing is read after 20 s. Only the server `a` differs, and without one it is down. */
function explain(a: Partial<Server> | undefined, plan?: Parts['plan'], step = 1) {
  const servers = [
    ...(a ? [{ node: 'a', ...OLD, ...a }] : []),
    { node: 'b', ...OLD },
    { node: 'c', ...OLD },
  ]
  const facts = smallFacts({
    plan: { cluster: { raftMultiplier: 5 }, objectives: [RTO], ...plan },
    events: [
      { type: 'raft-timing', at: 20_000, step, servers },
      period(21_000, 'fault'),
      fault(21_000),
    ],
  })
  return findTimingDoubts(facts).flatMap(({ explanation }) => explanation)
}

test.each<[string, Partial<Server>]>([
  ['is old', {}],
  ['has just left its tripled timeouts', { ageMs: 30_250 }],
  ['is young, but was reloaded', { ageMs: 22_000, reloadAgeMs: 21_000 }],
  ['got another timing from the scenario', { ageMs: 7000, ...FAST }],
  ['was reloaded with another timing by the scenario', { reloadAgeMs: 1000, heartbeatMs: 1000 }],
])('a server that %s casts no doubt', (_, server) => {
  expect(explain(server)).toEqual([])
})

test.each<[string, Partial<Server> | undefined]>([
  ['a still had the tripled timeouts of its start', { ageMs: 30_249 }],
  ['a still had the tripled timeouts of its start', { ageMs: 5000, ...FAST }],
  ['a had a heartbeat timeout of 1 s and a lease of 500 ms, although', FAST],
  ['a had a heartbeat timeout of 5 s and a lease of 500 ms', { reloadAgeMs: 21_000, leaseMs: 500 }],
  ['the log of a does not state its timing', { heartbeatMs: undefined, leaseMs: undefined }],
  ['a was not running', undefined],
])('a recovery time is in doubt if %s', (text, server) => {
  expect(explain(server)).toEqual([expect.stringContaining(text)])
})

test('the timing of another step proves nothing', () => {
  expect(explain({}, {}, 2)).toEqual(['the timing of the servers was not recorded'])
})

test('a repair time needs the configured timing, but not the end of the tripled timeouts', () => {
  expect(explain({ ageMs: 21_000 }, { objectives: [REPAIR] })).toEqual([])
  expect(explain(FAST, { objectives: [REPAIR] })).toHaveLength(1)
})

test.each<[string, Parts['plan']]>([
  ['a step without a measured time', { objectives: [{ ...RTO, step: 2 }] }],
  ['a quick run', { quick: true }],
  ['a record of format 2', { format: 2 }],
])('%s is judged without the timing', (_, plan) => {
  expect(explain(FAST, plan)).toEqual([])
})
