import { expect, test } from 'vitest'
import {
  BUSY,
  DISTURBED,
  error,
  fault,
  healed,
  type Parts,
  probe,
  request,
  smallRun,
  step,
  traffic,
  witnessed,
} from '../../../tests/records/small-run.ts'
import { loseLast } from '../../../tests/records/spoil.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { rto } from '../../project/objective-factories.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { Event, EventOf, Operation } from '../../verdict/record/record.ts'
import type { DrillRecord } from '../record/plan.ts'
import { judgeDrill } from './judge.ts'

const lose = (from: number): Event => ({ type: 'lease-lost', at: from, node: 'a', from })

const summarize = (run: DrillRecord): string => {
  const { result, runAgainAlone } = judgeDrill(run)
  return runAgainAlone ? `${result}, again` : result
}

/** A real run beside two busy loops. Its leader lost the lease, and clients had an outage of 17 s. */
const real = readKeptRun('busy-leader-loses-lease')
const withLosses = (...times: readonly number[]): DrillRecord => ({
  ...real,
  events: [...real.events, ...times.map(lose)].sort((a, b) => a.at - b.at),
})
const twice = withLosses(51_500, 55_300)
const onHost = (change: object): DrillRecord => ({
  ...twice,
  host: twice.host.map((each) => ({ ...each, ...change })),
})

test.each<[string, DrillRecord, string]>([
  ['once', withLosses(55_300), 'failed, again'],
  ['twice', twice, 'inconclusive, again'],
  ['twice, under its own load', onHost({ foreign: 0, steal: 0 }), 'failed, again'],
  ['twice, on a host with idle CPUs', onHost({ idle: 0.5, steal: 0 }), 'failed, again'],
  ['twice, and a write too', loseLast(twice), 'failed'],
])('a real cluster on a busy host loses its leader %s', (_, run, expected) => {
  expect(summarize(run)).toBe(expected)
})

/** The node `a` leads, except from 20 s to 40 s. */
const HEALTH = Array.from({ length: 120 }, (_, i) => 500 * i).map((at) =>
  probe('a', at, at >= 20_000 && at < 40_000 ? 'standby' : 'leader'),
)

/** A node is destroyed at 10 s, and the leader loses its lease at 20 s and at 30 s. */
function buildRun({ plan, events = [], history = [], host = DISTURBED }: Parts): DrillRecord {
  const clients = traffic([20_000, 40_000])
  const destroyed = fault(10_000, { kind: 'host-destroyed', nodes: ['b'], isFinal: true })
  return smallRun({
    plan: { ...clients.plan, objectives: [rto('1min') as Objective], ...plan },
    events: [destroyed, witnessed(10_000), lose(20_000), lose(30_000), ...events],
    history: [...clients.history, ...HEALTH, ...history, request('read-back', 60_000)],
    host,
  })
}

const stopAt = (at: number, exitCode = 2): Event[] => [
  step(at - 1000, at, { outcome: 'failed', exitCode }),
  { ...error(at, 'cluster', 'step-failed'), showsOutage: true },
]
const miss = (kind: EventOf<'check'>['kind'], at: number): Event => {
  return { type: 'check', kind, at, title: '', saw: '', outcome: 'missed' }
}
const missPostcondition = (at: number) => [
  miss('postcondition', at),
  error(at, 'cluster', 'postcondition'),
]
const refusing = (...nodes: readonly string[]): Operation[] =>
  nodes.flatMap((node) => [probe(node, 19_000), probe(node, 29_000)])
const cutOff = [fault(15_000, { kind: 'isolated' }), witnessed(15_000), healed(15_000, 40_000)]
const manual = step(11_000, 11_000, { outcome: 'manual', manualMs: 600_000 })

test.each<[string, Parts, string]>([
  ['a step fails without a leader', { events: stopAt(35_000) }, 'inconclusive, again'],
  ['a step fails before the first loss', { events: stopAt(15_000) }, 'failed'],
  ['a step fails under a steady leader', { events: stopAt(50_000) }, 'failed'],
  ['a step calls a command that does not exist', { events: stopAt(35_000, 127) }, 'failed'],
  ['a step has its own error', { events: [error(35_000, 'cluster', 'step-failed')] }, 'failed'],
  ['an assertion fails', { events: [error(35_000, 'cluster', 'assertion')] }, 'failed'],
  [
    'a postcondition fails without a leader',
    { events: missPostcondition(35_000) },
    'inconclusive, again',
  ],
  ['a postcondition fails under a steady leader', { events: missPostcondition(50_000) }, 'failed'],
  ['a procedure has side effects', { events: [miss('side-effects', 35_000)] }, 'failed'],
  ['a check of the scenario fails', { events: [miss('fact', 35_000)] }, 'failed'],
  ['the stated times exceed the RTO', { events: [manual] }, 'failed'],
  ['the cluster itself is the load', { events: stopAt(35_000), host: BUSY }, 'failed'],
  ['a fault has cut the leader off', { events: [...cutOff, ...stopAt(35_000)] }, 'failed'],
  ['both standbys are down', { events: stopAt(35_000), history: refusing('b', 'c') }, 'failed'],
  [
    'one standby is down',
    { events: stopAt(35_000), history: refusing('b') },
    'inconclusive, again',
  ],
])('the leader is lost twice on a saturated host, and %s', (_, parts, expected) => {
  expect(summarize(buildRun(parts))).toBe(expected)
})
