import { expect, test } from 'vitest'
import { dropEarlierLines } from './earlier-logs.ts'

test.each([
  ['a new cluster', '', '1 a\n', '1 a\n'],
  ['a used cluster', '1 a\n', '1 a\n2 b\n', '2 b\n'],
  ['a line without a time that comes again', 'down\nup\n', 'down\nup\ndown\n', 'down\n'],
  ['a rotated log', '1 a\n2 b\n', '2 b\n3 c\n', '3 c\n'],
])('a record has only its own lines of %s', (_, earlier, log, own) => {
  expect(dropEarlierLines(log, earlier)).toBe(own)
})
