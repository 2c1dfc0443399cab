import { expect, test } from 'vitest'
import { resolvePlan } from './plan/resolve-plan.ts'
import { drawSteps, KINDS, measureLeaderGap, parseFaults, sequence, shrink } from './sequence.ts'

const draw = (seed: string) => drawSteps(seed, { kinds: KINDS, procedures: true })

test('the same seed draws the same steps, and another one draws others', () => {
  expect(draw('a 1')).toEqual(draw('a 1'))
  expect(draw('a 1')).not.toEqual(draw('a 2'))
})

test('every step that is drawn can be done', () => {
  const steps = new Set(Array.from({ length: 300 }, (_, i) => draw(`${i}`)).flat())
  expect(() => resolvePlan(sequence('', [...steps]), PLAN)).not.toThrow()
  const faults = [...steps].filter((step) => !/^(wait|heal|run)/.test(step))
  expect(faults.length).toBeGreaterThan(50)
  // A leader that is frozen cannot be sealed.
  expect(faults.filter((step) => /leader \+ \S+ leader/.test(step))).toEqual([])
  for (const step of faults) expect(parseFaults(step).length).toBeGreaterThan(0)
})

test('a round is now and then healed in the middle', () => {
  const rounds = Array.from({ length: 100 }, (_, i) =>
    drawSteps(`${i}`, { kinds: KINDS, procedures: false }),
  )
  expect(rounds.filter((steps) => steps.slice(0, -2).includes('heal')).length).toBeGreaterThan(10)
})

test('a round ends when no node can lead any more, because the next steps would only be skipped', () => {
  const rounds = Array.from({ length: 100 }, (_, i) =>
    drawSteps(`${i}`, { kinds: ['process'], procedures: false }),
  )
  const short = rounds.filter((steps) => steps.length < 8).map((steps) => steps.at(-2))
  expect(short).toContain('stop standbys')
  expect(short).toContain('kill leader')
  expect(short.filter((step) => /heal|^step-down leader$/.test(`${step}`))).toEqual([])
})

const round = ['kill leader', 'wait 1s', 'heal', 'wait 1s', 'latency all + kill leader', 'wait 6s']

test.each([
  // Two kills, and a pause after the first one.
  ['a pause', /kill.*wait.*kill/, ['kill leader', 'wait 200ms', 'kill leader']],
  ['a long pause', /kill.*wait 1s.*kill/, ['kill leader', 'wait 1s', 'kill leader']],
  ['no pause', /kill.*kill/, ['kill leader', 'kill leader']],
  ['one of two kills', /kill/, ['kill leader']],
  ['no fault', /^/, []],
])('a failure that needs %s keeps no more than that', async (_, needs, kept) => {
  expect(await shrink(round, async (fewer) => needs.test(fewer.join()))).toEqual(kept)
})

const PLAN = { name: 'a', product: 'vault', version: '2.0.1', seed: '1' } as const

test('a sequence with valid steps is planned', () => {
  expect(resolvePlan(sequence('', ['kill first', 'wait 1s']), PLAN).isSequence).toBe(true)
})

test.each([
  'isolate standby',
  'isolated standbye',
  'wait long',
  'wait 1s longer',
  'run start-node',
  'run',
])('a sequence with the step "%s" is refused, because it would only be skipped', (step) =>
  expect(() => resolvePlan(sequence('', ['kill leader', step]), PLAN)).toThrow(),
)

test.each([
  ['is 0 when there is always a leader', 'LLL', 0],
  ['ends when a new node leads', 'LL..LLL', 1500],
  ['goes on when that node gives up at once', 'LL..L..LLL', 3000],
  ['is not known before a node has led for 1 s', 'LL..L..L', undefined],
])('the time without a leader %s', (_, seen, expected) => {
  const samples = [...seen].map((each, i) => ({ at: 500 * i, leads: each === 'L' }))
  expect(measureLeaderGap(samples)).toBe(expected)
})
