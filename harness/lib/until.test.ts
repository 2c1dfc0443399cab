import { expect, onTestFinished, test, vi } from 'vitest'
import { announceLongWaits, describeLastSeen, HopelessWait, NotYet, until } from './until.ts'

test('a wait that times out reports the last observation', async () => {
  const probe = () => {
    throw new NotYet('it is sealed')
  }
  expect(await until('it serves', probe, { withinMs: 0 }).catch(describeLastSeen)).toBe(
    'it is sealed',
  )
  expect(describeLastSeen(new Error('it is gone', { cause: new Error('?') }))).toBe('it is gone')
})

test('an obstacle ends a wait at once, and joins the last observation', async () => {
  const probe = () => Promise.reject(new NotYet('it is unreachable'))
  const wait = { withinMs: 60_000, findObstacle: async () => 'it stays down' }
  const error = await until('it serves', probe, wait).catch((thrown) => thrown)
  expect(error).toBeInstanceOf(HopelessWait)
  expect(error.message).toBe('it stays down')
  expect(describeLastSeen(error)).toBe('it is unreachable; it stays down')
})

test('an obstacle does not fail a wait whose condition holds', async () => {
  const wait = { withinMs: 0, findObstacle: async () => 'it stays down' }
  expect(await until('it serves', () => 'yes', wait)).toBe('yes')
})

test('only a long wait is announced, and only once', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const waitForSeconds = (what: string, seconds: number) => {
    const probe = () => {
      if (seconds-- === 0) return
      vi.advanceTimersByTime(1000)
      throw new NotYet('it is sealed')
    }
    return until(what, probe, { withinMs: 60_000, everyMs: 1 })
  }
  const announced: string[] = []
  await announceLongWaits(
    (what) => announced.push(what),
    () => waitForSeconds('it starts', 3).then(() => waitForSeconds('it serves', 9)),
  )
  expect(announced).toEqual(['it serves'])
})
