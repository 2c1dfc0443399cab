import { expect, test } from 'vitest'
import { compareMeans, median } from './statistics.ts'

test.each([
  [[3, 1, 20], 3],
  [[4, 1, 20, 2], 3],
])('the median of %j is %d', (values, expected) => {
  expect(median(values)).toBe(expected)
})

const alternate = (center: number) =>
  Array.from({ length: 20 }, (_, i) => center + (i % 2 ? 1 : -1))

test.each([
  // The standard error is 1, and t(8) is 2.306.
  [[3, 4, 5, 6, 7], [1, 2, 3, 4, 5], 2, 2.306],
  // The standard error is 0.3244, and t(38) is 2.024.
  [alternate(10), alternate(11), -1, 0.657],
  [[5, 5], [4, 4], 1, 0],
])('the confidence interval of a difference, case %#', (values, others, difference, margin) => {
  expect(compareMeans(values, others)).toEqual({
    difference,
    low: expect.closeTo(difference - margin, 2),
    high: expect.closeTo(difference + margin, 2),
  })
})
