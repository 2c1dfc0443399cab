import { describe, expect, test } from 'vitest'
import {
  bad,
  crash,
  event,
  faultOf,
  inUsualCalm,
  isService,
  operations,
  type Spoil,
  withObjectives,
} from '../../../tests/records/spoil.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { noOutage } from '../../project/objective-factories.ts'
import { wasBusy } from './busy-host.ts'

const calm = withObjectives(noOutage({ source: 'test', ignoreBelowMs: 1000 }))(inUsualCalm(crash))
const judge = (...spoils: readonly Spoil[]) =>
  judgeRun(spoils.reduce((run, spoil) => spoil(run), calm))

describe('on a host without idle CPU time', () => {
  const timeouts = (to: number) =>
    operations((operation, after) =>
      isService(operation) && after >= 500 && after < to
        ? { outcome: 'unknown', status: undefined, error: 'timeout', end: operation.call + 1000 }
        : undefined,
    )
  const withPressure =
    (pressure: number, foreign = 0.3): Spoil =>
    (run) => {
      const sample = { delayMs: 20, idle: 0, diskMs: 1, pressure, foreign }
      const starts = Array.from({ length: 200 }, (_, i) => 1020 * i)
      return { ...run, host: starts.map((from) => ({ ...sample, from, at: from + 1015 })) }
    }

  const [slow, overloaded] = [timeouts(5500), withPressure(0.97)]
  const closed = operations(({ error, call }) =>
    error === 'timeout' ? { error: 'socket hang up', end: call + 5 } : undefined,
  )
  const noLeader = (from: number) =>
    operations(({ value }, after) =>
      value === 'leader' && after > from && after < from + 1000 ? { value: 'standby' } : undefined,
    )
  const early = bad(-1700, -1300)
  const hang = event(5000, { type: 'unresponsive', node: 'vault-1', from: faultOf(calm) + 500 })

  test.each([
    ['long timeouts are inconclusive while tasks always wait', [slow, overloaded], 'busy-host'],
    ['so are connections that the load balancer closes', [slow, closed, overloaded], 'busy-host'],
    ['long timeouts fail while tasks wait less', [slow, withPressure(0.85)], 'outage'],
    ["they fail if the load is the cluster's own", [slow, withPressure(0.97, 0)], 'outage'],
    ['they fail if a server hangs', [slow, hang, overloaded], 'outage'],
    [
      'they fail if the leader steps down as they begin',
      [slow, noLeader(2000), overloaded],
      'outage',
    ],
    ['a later step-down may follow from them', [slow, noLeader(4000), overloaded], 'busy-host'],
    [
      'a later step-down fails without overload',
      [slow, noLeader(4000), withPressure(0.85)],
      'outage',
    ],
    ['they fail if they do not end', [timeouts(Infinity), overloaded], 'outage'],
    ['error responses fail', [bad(500, 5500), overloaded], 'outage'],
    [
      'errors are inconclusive if the overload caused some before the fault',
      [early, bad(500, 5500), overloaded],
      'busy-host',
    ],
    [
      'earlier errors excuse nothing without overload',
      [early, bad(500, 5500), withPressure(0.85)],
      'outage',
    ],
    ['earlier errors do not excuse a hang', [early, slow, hang, overloaded], 'outage'],
  ])('%s', (_, spoils, reason) => {
    expect(judge(...spoils).objectives[0]?.reason).toBe(reason)
  })

  test('a long outage after the repair stays a doubt when one timeout precedes it', () => {
    const repaired = faultOf(crash) + 3000
    const events = crash.events.map((each) => {
      if (each.type === 'step') return { ...each, at: repaired, from: repaired - 1, to: repaired }
      return each.type === 'healed' ? { ...each, at: repaired, from: repaired } : each
    })
    const reads = operations(({ lane, call }, after) =>
      lane === 'read' && ((after >= 9000 && after < 9100) || (after >= 11_000 && after < 17_000))
        ? { outcome: 'unknown', status: undefined, error: 'timeout', end: call + 1000 }
        : undefined,
    )
    const objectives = crash.plan.objectives.map((each) => ({ ...each, withinMs: 60_000 }))
    const plan = { ...crash.plan, holdMs: 500, objectives }
    const { reasons, because } = judgeRun(overloaded(reads({ ...crash, events, plan })))
    expect(reasons, because).toEqual(['busy-host'])
  })

  test('the host counts as busy although its samples last more than a second', () => {
    expect(wasBusy(withPressure(0.5)(calm), { from: 0, to: 3060 })).toBe(true)
  })
})
