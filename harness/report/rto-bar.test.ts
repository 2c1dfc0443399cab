import { expect, test } from 'vitest'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { NO_LINE } from '../lib/step-title.ts'
import { sum } from '../lib/sum.ts'
import { joinShortSteps } from './rto-bar.ts'

test.each(['full-restore', 'region-failover', 'deleted-tenant', 'damaged-backup'])(
  'the phases of the RTO of %s add up to it, and to its assumed time',
  (name) => {
    const rto = judgeRun(readKeptRun(name)).objectives.find(({ label }) => label === 'RTO')
    const phases = joinShortSteps(rto?.parts ?? [])
    expect(sum(phases.map(({ ms }) => ms))).toBeCloseTo(rto?.value ?? -1)
    expect(sum(phases.flatMap(({ ms, isAssumed }) => (isAssumed ? ms : [])))).toBe(rto?.assumedMs)
  },
)

test('only consecutive short steps of one procedure are joined', () => {
  const parts = [9, 9, 10, 1, 1, 70].map((ms, i) => {
    return { title: 'Do it', procedure: i < 4 ? 'a' : 'b', number: i + 1, ms, isAssumed: false }
  })
  expect(joinShortSteps(parts).map(({ text, ms }) => `${ms} ${text}`)).toEqual([
    '18 a, steps 1 to 2',
    '10 a, step 3: Do it',
    '1 a, step 4: Do it',
    '1 b, step 5: Do it',
    '70 b, step 6: Do it',
  ])
})

test.each([
  [[3, 7, NO_LINE], 'DR.md, lines 3 to 7'],
  [[3, NO_LINE], 'DR.md:3 "Do it"'],
  [[NO_LINE], 'DR.md "Do it"'],
])('short steps in the lines %j are cited as %s', (lines, text) => {
  const step = { title: 'Do it', label: 'Do it', procedure: 'a', file: 'DR.md', isAssumed: false }
  const parts = lines.map((line) => ({ ...step, line, ms: 1 }))
  expect(joinShortSteps([...parts, { title: 'Rest', ms: 99, isAssumed: false }])[0]?.text).toBe(
    text,
  )
})
