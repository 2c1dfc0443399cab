/** The edges of each rule. `tests/records/one-measure.test.ts` runs the rules through the observers. */

import { expect, test } from 'vitest'
import { fault } from '../../../tests/records/small-run.ts'
import type { FaultOnTimeline, Outage, Timeline } from '../record/verdict.ts'
import { findBlips, groupOutages, listCauses, listChanges, splitFailovers } from './groups.ts'
import { findOutages, findPauses, joinOutages } from './outages.ts'
import type { OutageGroup } from './recovery.ts'
import { compareRecovery, countFrom, judgePauses, measureRecovery } from './recovery.ts'
import type { Series } from './series.ts'

/** Calls are due every 100 ms, and take 10 ms. `200x` gets an error, and `200t` times out. */
function toSeries(text: string, to: number, isSequential = false): Series {
  const calls = text.split(' ').map((word) => {
    const from = Number.parseInt(word, 10)
    return { from, to: from + 10, isServed: /\d$/.test(word), isError: word.endsWith('x') }
  })
  return { calls, watched: { from: 0, to }, findIntervalMs: () => 100, isSequential }
}

const format = ({ from, to }: Pick<Outage, 'from' | 'to'>) => `${from}-${to}`

test.each([
  ['0 100 200x 300t 400', 400, '200-410 after 100 with errors'],
  ['0 100t 200x 300', 300, '100-310 after 0 with errors'],
  ['0 100t 200t', 250, '100-250 after 0 open'],
  ['0 1000', 1000, ''],
  ['0 1001', 1001, '0-1011 after 0 hole'],
  ['0 300t 400', 400, '300-410 after 0'],
  ['0 301t 400', 400, '0-301 after 0 hole, 301-410 after 0'],
  ['0 100t 5000', 5000, '100-5010 after 0'],
  ['100x 200', 200, '100-210 after 0 with errors'],
  ['0 100', 1101, '100-1101 after 100 hole open'],
])('the calls %s until %i have the outages "%s"', (calls, to, expected) => {
  const texts = findOutages(toSeries(calls, to)).map((each) => {
    const marks = [each.hasErrors && 'with errors', each.isHole && 'hole', each.isOpen && 'open']
    return [format(each), 'after', `${each.lastGood}`, ...marks].filter(Boolean).join(' ')
  })
  expect(texts.join(', ')).toBe(expected)
})

test.each([
  ['0 189', 189, false, ''],
  ['0 190', 190, false, '0-190'],
  ['0 190', 190, true, ''],
  ['0 200', 200, true, '10-200'],
  ['500 600', 900, false, '600-900'],
])(
  'the calls %s until %i (sequential: %s) have the pauses "%s"',
  (calls, to, isSequential, all) => {
    expect(
      findPauses(toSeries(calls, to, isSequential))
        .map(format)
        .join(),
    ).toBe(all)
  },
)

const down = (from: number, to: number, rest?: Partial<Outage>): Outage => ({
  ...{ from, to, noticed: from + 10, lastBad: to - 100 },
  ...{ isOpen: false, isHole: false, hasErrors: true, ...rest },
})
const hole = (from: number, to: number) =>
  down(from, to, { noticed: to, lastBad: undefined, isHole: true })

test.each([
  [[down(0, 500), down(600, 900)], '0-900'],
  [[down(0, 900), down(100, 500, { isOpen: true })], '0-900 open'],
  [[down(601, 900), down(0, 500)], '0-900 with gaps'],
  [[down(0, 500), down(701, 900)], '0-500,701-900'],
])('outages are joined for display: %#', (outages, expected) => {
  const texts = joinOutages(outages, 200).map(
    (each) => `${format(each)}${each.isOpen ? ' open' : ''}${each.hasGaps ? ' with gaps' : ''}`,
  )
  expect(texts.join()).toBe(expected)
})

const cause = { issued: 1000, effective: 1200 }

test.each<[string, OutageGroup, object]>([
  ['from its cause', { cause, outages: [down(1500, 3000)] }, { from: 1000, low: 1700, high: 2000 }],
  ['from a failure before it', { cause, outages: [down(500, 3000)] }, { from: 500, low: 2400 }],
  ['from its first failure', { outages: [down(1500, 3000)] }, { low: 1400, high: 1500 }],
  [
    'not from a hole before its cause',
    { cause, outages: [hole(0, 900), down(1500, 3000)] },
    { low: 1700, high: 2000 },
  ],
  [
    'at most from a hole',
    { outages: [hole(0, 1500), down(1500, 3000)] },
    { low: 1400, high: 3000 },
  ],
  [
    'at most to a hole',
    { outages: [down(0, 1000), hole(2000, 4000)] },
    { low: 900, high: 4000, certainTo: 1000 },
  ],
  ['in a hole alone', { outages: [hole(2000, 4000)] }, { low: 0, high: 2000, certainTo: 4000 }],
  [
    'to its last proof',
    { cause, outages: [down(1500, 3000)], provenTo: 2000 },
    { low: 800, high: 2000 },
  ],
  [
    'to the slowest client',
    { outages: [down(0, 4000), down(100, 3000)] },
    { low: 3900, high: 4000 },
  ],
  ['to a relapse', { outages: [down(0, 1000), down(2000, 3000)] }, { certainTo: 3000 }],
  ['as over after the hold time', { outages: [down(0, 7399)] }, { isOver: true }],
  ['as not over before it', { outages: [down(0, 7400)] }, { isOver: false }],
  [
    'as not over while a pause follows a failure',
    { outages: [down(0, 10_000, { lastBad: 0, isOpen: true })] },
    { isOver: false },
  ],
])('a recovery is measured %s', (_, group, expected) => {
  expect(measureRecovery(group, { to: 10_000, holdMs: 3000 })).toMatchObject(expected)
})

test('a time that counts from a later instant is never negative', () => {
  const time = { from: 0, to: 2000, low: 1000, high: 2000, isOver: true }
  expect(countFrom(time, 1500)).toMatchObject({ from: 1500, low: 0, high: 500 })
})

test.each([
  [true, 2000, undefined],
  [true, 1000, 'limit-inside'],
  [true, 999, 'slow-recovery'],
  [false, 2000, 'short-watch'],
  [false, 999, 'no-recovery'],
])('1 to 2 s (over: %s) against %i ms has the reason %s', (isOver, limit, reason) => {
  const judged = compareRecovery({ low: 1000, high: 2000, isOver }, limit, { because: '' })
  expect([judged.reason, judged.value]).toEqual([reason, isOver ? 2000 : 1000])
})

test.each([
  [[], 100, 'no outage'],
  [[], 99, 'not observed'],
  [[200, 500], 500, 'no outage longer than 500 ms'],
  [[200, 500], 499, 'not observed for 500 ms'],
])('pauses of %j ms against %i ms are "%s"', (lengths, limit, measured) => {
  const pauses = lengths.map((to) => ({ from: 0, to }))
  const blindness = { observer: 'it', intervalMs: 100, pauses, describeInstant: String }
  const result = measured.startsWith('no ') ? 'met' : 'inconclusive'
  expect(judgePauses(blindness, limit)).toMatchObject({ result, measured })
})

const kill = (at: number, healed?: number): FaultOnTimeline => ({ ...fault(at), healed })

test.each([
  [1999, [[1000, 1999]]],
  [
    2000,
    [
      [1000, 1000],
      [2000, 2000],
    ],
  ],
])('faults at 1000 and %i ms have the causes %j', (second, expected) => {
  const causes = listCauses([kill(1000), kill(second)])
  expect(causes.map(({ issued, effective }) => [issued, effective])).toEqual(expected)
})

/** A fault at 10 s is repaired from 20 s on, and healed at 35 s. Its incident ends at 50 s. */
const COURSE: Pick<Timeline, 'faults' | 'periods'> = {
  faults: [kill(10_000, 35_000), kill(70_000)],
  periods: (
    [
      ['baseline', 5000],
      ['fault', 10_000],
      ['repair', 20_000],
      ['hold', 30_000],
      ['after', 50_000],
    ] as const
  ).map(([kind, from]) => ({ kind, step: 1, from, to: from })),
}

const formatGroups = (groups: readonly OutageGroup[]) =>
  groups.map(({ cause, outages }) => `${cause?.issued ?? 'none'}: ${outages.length}`).join(', ')

test.each<[string, Outage[], string]>([
  ['before the baseline', [down(0, 1000)], ''],
  ['into the baseline', [down(0, 6000)], 'none: 1'],
  ['that the fault has interrupted', [down(9995, 11_000)], '10000: 1'],
  [
    'in the repair and the hold',
    [down(10_000, 11_000), down(21_000, 22_000), down(31_000, 32_000)],
    '10000: 3',
  ],
  ['around the healing', [down(33_000, 34_500), down(35_500, 36_000)], '10000: 1, none: 1'],
  ['close around the healing', [down(33_000, 34_501), down(35_500, 36_000)], '10000: 2'],
  [
    'that outlast the healing',
    [down(10_000, 36_000), down(10_100, 11_000), down(40_000, 41_000)],
    '10000: 3',
  ],
  [
    'around the end of the incident',
    [down(40_000, 41_000), down(51_000, 52_000)],
    'none: 1, none: 1',
  ],
  ['of two faults', [down(10_000, 11_000), down(70_000, 71_000)], '10000: 1, 70000: 1'],
])('the recoveries of outages %s', (_, outages, expected) => {
  expect(formatGroups(groupOutages(outages, listChanges(COURSE)))).toBe(expected)
})

const single = (at: number, rest?: Partial<Outage>) => down(at, at + 100, rest)

test.each<[string, Outage[], string, string]>([
  ['a relapse within the hold time', [down(10_000, 11_000), single(13_699)], '10000: 2', ''],
  ['a relapse after the hold time', [down(10_000, 11_000), single(13_700)], '10000: 1', 'none: 1'],
  ['a chain of relapses', [down(10_000, 11_000), single(13_000), single(15_000)], '10000: 3', ''],
  ['a late outage', [down(15_000, 16_000)], '10000: 1', ''],
  ['an early single call', [single(12_699)], '10000: 1', ''],
  ['a late single call', [single(12_700)], '', 'none: 1'],
  ['two late single calls', [single(15_000), single(16_000)], '10000: 2', ''],
  ['a late last call', [single(15_000, { isOpen: true })], '10000: 1', ''],
  ['an outage after the healing', [down(36_000, 37_000)], '', 'none: 1'],
  ['an outage before the fault', [down(6000, 7000)], 'none: 1', ''],
  ['an outage after the incident', [down(51_000, 52_000)], 'none: 1', ''],
])('the failover and the later outages of %s', (_, outages, ...expected) => {
  const { first, later } = splitFailovers(groupOutages(outages, listChanges(COURSE)), COURSE, 3000)
  expect([first, later].map(formatGroups)).toEqual(expected)
})

test.each([
  [[down(0, 2999)], 1],
  [[down(0, 3000)], 0],
  [[down(0, 1000, { isOpen: true })], 0],
  [[down(0, 1000), down(60_999, 62_000)], 0],
  [[down(0, 1000), down(61_000, 62_000)], 2],
])('only a short outage that is far from others is a blip: %#', (outages, blips) => {
  expect(findBlips(outages)).toHaveLength(blips)
})
