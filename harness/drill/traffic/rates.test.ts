import { describe, expect, test } from 'vitest'
import { fault, period, smallFacts, traffic } from '../../../tests/records/small-run.ts'
import type { Period } from '../../verdict/record/objectives.ts'
import { readCatalogue } from '../plan/catalogue.ts'
import { resolvePlan } from '../plan/resolve-plan.ts'
import type { Scenario } from '../scenario/scenario.ts'
import { chooseRates } from './rates.ts'

const { scenarios } = await readCatalogue()

test.each<[string, Period['kind'], number, number, number]>([
  ['bad-day', 'baseline', 0, 1, 0],
  ['bad-day', 'step', 2, 10, 8], // the backup has no SLO
  ['bad-day', 'fault', 3, 10, 8],
  ['bad-day', 'hold', 3, 10, 8],
  ['bad-day', 'after', 3, 1, 0],
  ['bad-day', 'fault', 5, 1, 0], // it only adds latency
  ['load-slo:small', 'baseline', 0, 1, 0],
  ['load-slo:leader-killed', 'fault', 1, 10, 8], // it has an SLO, and times a failover
  ['load-slo:backup', 'step', 1, 10, 0], // it has an SLO, and noOutage()
  ['load-slo:backup', 'baseline', 0, 10, 0],
  ['load-slo:leader-killed', 'baseline', 0, 1, 0],
  ['leader-crash', 'baseline', 0, 10, 8],
])('in %s, the %s period of step %i has %i writes and %i register requests', (...row) => {
  const [name, kind, step, write, register] = row
  const variant = { name, product: 'vault', version: '2.0.1', seed: 'a' } as const
  const plan = resolvePlan(scenarios.get(name) as Scenario, variant)
  expect(chooseRates(plan, { kind, step })).toMatchObject({ write, register })
})

describe('while clients write once a second, from 20 s to 40 s,', () => {
  const { plan, history } = traffic()
  const change = (at: number, write: number) =>
    ({ type: 'client-rates', at, write, read: 10, fresh: 0, register: 0, health: 0 }) as const
  const events = [period(0, 'baseline', 0), change(20_000, 1), change(40_000, 10), fault(50_000)]
  const listGaps = (from: number, to: number) => {
    const sent = history.filter(({ lane, call }) => {
      const isLight = call > 20_000 && call < 40_000 && call % 1000 !== 0
      return lane !== 'write' || !(isLight || (call > from && call < to))
    })
    const { blindSpots, timeline } = smallFacts({ plan, events, history: sent })
    return [blindSpots.length, timeline.outages.length]
  }

  test.each([
    ['their pauses are no gaps', 0, 0, [0, 0]],
    ['a skipped write is unobserved time', 30_000, 32_000, [1, 0]],
    ['a stall is a hole', 30_000, 35_000, [1, 1]],
    ['a short stall afterwards is unobserved time', 40_000, 40_900, [1, 0]],
  ])('%s', (_, from, to, counts) => {
    expect(listGaps(from, to)).toEqual(counts)
  })
})
