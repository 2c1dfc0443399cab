import { expect, test } from 'vitest'
import { createOwnerFinder, type SamplerLine, toSample } from './host-sampler.ts'

const reading: SamplerLine = {
  at: 0,
  lengthMs: 1000,
  cores: 2,
  idleMs: 400,
  stealMs: 100,
  pressureMs: 300,
  delayMs: 4,
  diskMs: 1,
  usedMs: { harness: 100, vault: 800, other: 200 },
}

test('other containers and unseen processes are foreign, and steal time is apart', () => {
  const shares = { idle: 0.2, steal: 0.05, foreign: 0.3, pressure: 0.3 }
  expect(toSample(reading, 5000, ['vault'])).toMatchObject({ from: 4000, at: 5000, ...shares })
})

test('nothing is foreign on an engine that hides which processes are ours', () => {
  expect(toSample(reading, 5000, []).foreign).toBeUndefined()
})

test('a second in which the cluster gets no CPU time is foreign, once the cluster was seen', async () => {
  const findOwn = createOwnerFinder(async () => ['vault'])
  const starved = { ...reading, idleMs: 0, stealMs: 0, usedMs: { other: 2000 } }
  const measure = async (line: SamplerLine) =>
    toSample(line, 5000, await findOwn(Object.keys(line.usedMs))).foreign
  expect(await measure(starved)).toBeUndefined()
  expect(await measure(reading)).toBe(0.3)
  expect(await measure(starved)).toBe(1)
})
