import { expect, test } from 'vitest'
import type { Clock } from '../../lib/time.ts'
import type { EventBody } from '../../verdict/record/record.ts'
import { Overhead } from './overhead.ts'

function createOverhead() {
  let now = 0
  const spans: EventBody[] = []
  const clock = { now: () => now } as Clock
  const overhead = new Overhead({ clock, add: (event) => spans.push(event) })
  const pass = async (ms: number) => {
    now += ms
  }
  return { overhead, spans, pass }
}

test('the time between steps, and our part of a step, is overhead', async () => {
  const { overhead, spans, pass } = createOverhead()
  await pass(10)
  await overhead.exclude(async () => {
    await pass(20)
    await overhead.include(() => pass(40))
  })
  await pass(80)
  await overhead.exclude(() => Promise.reject(new Error('it fails'))).catch(() => {})
  expect(spans).toMatchObject([
    { from: 0, to: 10 },
    { from: 30, to: 70 },
    { from: 70, to: 150 },
  ])
  expect(overhead.isRunning).toBe(true)
})

test('our part of a step is no overhead while the scenario waits beside it', async () => {
  const { overhead, spans, pass } = createOverhead()
  const waited = Promise.withResolvers<void>()
  await overhead.exclude(() =>
    Promise.all([
      overhead.exclude(() => waited.promise),
      overhead.include(() => pass(40)).then(waited.resolve),
    ]),
  )
  expect(spans).toEqual([])
})
