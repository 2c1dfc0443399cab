import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { readBolt } from './bolt.ts'

/**
 * Written by bbolt 1.4 in six transactions, with pages of 1 KiB: a tree of several levels, a value
 * that needs four pages, a small bucket inside of its parent's page, and removed entries.
 */
const file = gunzipSync(readFileSync(join(import.meta.dirname, '../../fixtures/bolt.db.gz')))

test('every entry of a file is read, and nothing that was removed', () => {
  const expected = new Map([
    ['config/latest_indexes', '\x08\x03\x10\x03'],
    ...Array.from({ length: 1000 }, (_, i): [string, string] => {
      return [`data/logical/secret/${`${i}`.padStart(4, '0')}`, `value of ${i}`]
    }),
    ['data/long', 'long'.repeat(1000)],
  ])
  const found = [...readBolt(file)].map(([key, value]) => [key, `${value}`])
  expect(new Map(found as [string, string][])).toEqual(expected)
})

test.each([
  ['is empty', Buffer.alloc(0)],
  ['has only zeros', Buffer.alloc(file.length)],
  ['is truncated', file.subarray(0, 20_000)],
])('a file that %s is refused', (_, damaged) => {
  expect(() => readBolt(damaged)).toThrow()
})
