import { expect, test } from 'vitest'
import {
  BUSY,
  type Parts,
  probe,
  request,
  second,
  smallFacts,
} from '../../../tests/records/small-run.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import type { HostSample, Operation } from '../../verdict/record/record.ts'
import {
  estimateHostDelay,
  estimateOutageDelay,
  estimateSampleDelay,
  findStalls,
  wasOftenBusy,
} from './busy-host.ts'

// Real failures, recorded beside two busy loops. Each was once reported as "the host was busy".
test.each([
  ['a node makes no progress', 'busy-node-makes-no-progress', 'cluster-error'],
  ['the server refuses init', 'busy-init-refused', 'cluster-error'],
  ['the scenario itself waits longer than the limit', 'busy-scenario-waited', 'slow-recovery'],
  ['a step with "within" in its title fails', 'busy-step-title-within', 'cluster-error'],
])('a run fails on a busy host and on an idle one when %s', (_, name, first) => {
  const run = readKeptRun(name)
  expect(run.host.every(({ idle }) => idle < 0.1)).toBe(true)
  for (const host of [run.host, []]) {
    const { result, reasons, runAgainAlone } = judgeRun({ ...run, host })
    expect([result, reasons[0], runAgainAlone]).toEqual(['failed', first, false])
  }
})

test('without its wait, a busy host would explain the slow recovery', () => {
  const run = readKeptRun('busy-scenario-waited')
  const events = run.events.filter(({ type }) => type !== 'wait')
  expect(judgeRun({ ...run, events }).reasons).toEqual(['busy-host'])
})

test.each<[Partial<HostSample>, number]>([
  [{ delayMs: 25, idle: 0.1, diskMs: 50 }, 0],
  [{ delayMs: 26 }, 26],
  [{ idle: 0.09 }, 500],
  [{ diskMs: 51 }, 510],
  [{ diskMs: 200 }, 1000],
  [{ steal: 0.1 }, 200],
  [{ steal: 0.9 }, 1000],
])('a second with %o may have cost %i ms', (sample, delayMs) => {
  expect(estimateSampleDelay(second(1000, sample))).toBe(delayMs)
})

const leads = (at: number) => probe('a', at, 'leader')

test.each<[string, number, number, readonly Operation[], readonly number[]]>([
  ['is shorter than the lease', 399, 1, [], []],
  ['lasts as long as the lease', 400, 1, [], [8600, 16_000]],
  [
    'leaves the leader in place',
    400,
    1,
    [leads(10_000), probe('b', 10_000), probe('a', 12_000)],
    [8600, 11_000],
  ],
  ['costs the leader', 400, 1, [leads(10_000), probe('a', 11_999, 'standby')], [8600, 16_000]],
  ['is shorter than a health check', 899, 5, [], []],
  ['fails only a health check', 900, 5, [], [8100, 11_000]],
  ['outlasts a long lease', 2000, 5, [], [7000, 40_000]],
])('the span of a stall that %s', (_, delayMs, raftMultiplier, history, span) => {
  const host = [second(10_000, { delayMs })]
  const stalls = findStalls(smallFacts({ host, history, plan: { cluster: { raftMultiplier } } }))
  expect(stalls.flatMap(({ from, to }) => [from, to])).toEqual(span)
})

test.each([
  [1000, 5000, 0],
  [2000, 3000, 1500],
  [999, 5000, 2000],
  [1000, 5001, 2000],
])('with a wait from %i to %i ms, a busy host explains %i ms of 1 to 5 s', (from, to, delayMs) => {
  const facts = smallFacts({ host: BUSY, events: [{ type: 'wait', at: to, from, to }] })
  expect(estimateHostDelay(facts, { from: 1000, to: 5000 })).toBe(delayMs)
})

const sentAt = (...calls: readonly number[]) => ({
  history: calls.map((at) => request('read', at)),
})

test.each<[string, Parts, number, boolean, number]>([
  ['timeouts for 4 s on a busy host', { host: BUSY }, 5000, false, 4000],
  ['timeouts for 5 s on a busy host', { host: BUSY }, 6000, false, 2500],
  ['errors on a busy host', { host: BUSY }, 5000, true, 2000],
  ['timeouts on a host that was busy at first', { host: BUSY.slice(0, 2) }, 5000, false, 500],
  ['timeouts while the clients stood still', sentAt(1000, 1501), 1501, false, 501],
  ['timeouts while the clients ran', sentAt(0, 1000, 1500, 3000), 1500, false, 0],
])('how much the host explains of %s', (_, parts, to, hasErrors, delayMs) => {
  const outage = { from: 1000, noticed: 1000, to, hasErrors, isOpen: false, isHole: false }
  expect(estimateOutageDelay(smallFacts(parts), { lane: 'read', ...outage })).toBe(delayMs)
})

test.each([
  [[250, 250, 1, 1], true],
  [[250, 249, 1, 1], false],
])('whether a host with the delays %j was often busy', (delays, expected) => {
  expect(wasOftenBusy(delays.map((delayMs) => second(0, { delayMs })))).toBe(expected)
})
