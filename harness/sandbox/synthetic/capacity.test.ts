import { expect, test } from 'vitest'
import { scaleAmounts, syntheticData } from '../../spec/amounts.ts'
import { checkCapacity, findLargestSize } from './capacity.ts'

const synthetic = syntheticData({ bytes: 10e9 })

test.each([
  ['memory', { memory: 8e9, disk: 1e12 }, /may need [\d.]+ GB of memory \(8 GB is free\)\. About/],
  ['disk', { memory: 1e12, disk: 20e9 }, /may need [\d.]+ GB of disk \(20 GB is free\)\. About/],
])('data is refused with the numbers when the %s is too small', (_, free, message) => {
  expect(() => checkCapacity({ synthetic }, free)).toThrow(message)
  const largest = findLargestSize(synthetic, {}, free)
  const checkAt = (bytes: number) => () =>
    checkCapacity({ synthetic: scaleAmounts(synthetic, bytes) }, free)
  expect(checkAt(largest)).not.toThrow()
  expect(checkAt(largest * 1.15)).toThrow('does not fit')
})

test('five nodes, and a second region, hold less', () => {
  const free = { memory: 16e9, disk: 1e12 }
  const [three, five, twice] = [{}, { nodes: 5 as const }, { secondRegion: true }].map((options) =>
    findLargestSize(synthetic, options, free),
  )
  expect(five).toBeLessThan(three as number)
  expect(twice).toBeLessThan(five as number)
})
