import { expect, test } from 'vitest'
import { fault, healed, period, smallRun, step, traffic } from '../../../tests/records/small-run.ts'
import { failover, noOutage, rto } from '../../project/objective-factories.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import { judgeDrill } from './judge.ts'

/** A procedure from 5 s, and incidents from 10 to 25 s and from 30 to 50 s. Step 4 never begins. */
const EVENTS = [
  period(0, 'baseline', 0),
  period(5000, 'step', 1),
  step(5000, 9000),
  period(10_000, 'fault', 2),
  fault(11_000),
  period(20_000, 'hold', 2),
  healed(11_000, 20_000),
  period(25_000, 'after', 2),
  period(30_000, 'fault', 3),
  fault(31_000),
  period(45_000, 'hold', 3),
  period(50_000, 'after', 3),
]
const STEPS = [[], ['nodes'], ['nodes'], []].map((affects) => ({
  title: '',
  affects,
  procedures: [],
}))
const at = (step: number, objective: Objective): Objective => ({ ...objective, step })
const BOTH = [at(2, failover('5s')), at(3, rto('12s'))]

test.each<[string, readonly Objective[], [from: number, to: number][], string[]]>([
  [
    'each incident meets its own limit',
    BOTH,
    [
      [11, 14],
      [31, 42],
    ],
    [],
  ],
  [
    'only the first is slow',
    BOTH,
    [
      [11, 17],
      [31, 42],
    ],
    ['failover missed'],
  ],
  [
    'only the second is slow',
    BOTH,
    [
      [11, 14],
      [31, 44],
    ],
    ['rto missed'],
  ],
  [
    'a relapse within the hold time extends its recovery',
    BOTH,
    [
      [11, 12],
      [12.5, 17],
    ],
    ['failover missed'],
  ],
  [
    'an outage after the healing has its own clock',
    BOTH,
    [
      [11, 12],
      [21, 22],
    ],
    [],
  ],
  [
    'the healing ends the outage',
    [at(2, failover('10s'))],
    [[11, 20.5]],
    ['failover inconclusive'],
  ],
  ['the outage ends before the healing', [at(2, failover('10s'))], [[11, 19.5]], []],
  ['the healing ends the outage of an RTO', [at(2, rto('10s'))], [[11, 20.5]], []],
  ['the baseline has an outage', [rto('1h')], [[1, 2]], ['uncovered-outage missed']],
  ['an outage follows an incident', [rto('1h')], [[26, 27]], ['uncovered-outage missed']],
  ['a step without objectives has an outage', BOTH, [[6, 7]], ['uncovered-outage missed']],
  ["the scenario's RTO covers that step", [rto('2s')], [[6, 7]], []],
  ['a step without a fault is too slow', [at(1, rto('2s'))], [[6, 9]], ['rto missed']],
  [
    'only the other incident has a limit',
    [at(2, rto('1h'))],
    [[31, 32]],
    ['uncovered-outage missed'],
  ],
  ['noOutage ignores another step', [at(2, noOutage()), at(3, rto('1h'))], [[31, 32]], []],
  ['noOutage sees its own step', [at(2, noOutage())], [[24, 24.5]], ['no-outage missed']],
  ['a step was not reached', [at(4, noOutage())], [], ['no-outage inconclusive']],
])('the objectives that are not met when %s', (_, objectives, outages, unmet) => {
  const { plan, history } = traffic(
    ...outages.map(([from, to]) => [1000 * from, 1000 * to] as const),
  )
  const verdict = judgeDrill(
    smallRun({ plan: { ...plan, objectives, steps: STEPS }, history, events: EVENTS }),
  )
  const found = verdict.objectives.filter(
    ({ kind, result }) => ['recovery', 'no-outage'].includes(kind) && result !== 'met',
  )
  expect(found.map(({ id, result }) => `${id} ${result}`)).toEqual(unmet)
})
