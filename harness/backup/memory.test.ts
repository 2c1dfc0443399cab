import { expect, test } from 'vitest'
import { checkMemory, estimateMemory } from './memory.ts'

const GB = 1e9
const LARGE = { bytes: GB, entries: 30_000 }

/** Measured with Vault 2.0.1, in MB: on tmpfs, and in all (server, tmpfs, vault-drill). */
test.each([
  ['10 MB', { bytes: 10e6, entries: 300 }, 27, 336],
  ['100 MB', { bytes: 100e6, entries: 3000 }, 220, 853],
  ['1 GB', LARGE, 2050, 5729],
  ['100,000 secrets', { bytes: 81.3e6, entries: 200_039 }, 292, 830],
  ['200,000 secrets', { bytes: 132e6, entries: 400_000 }, 486, 1000],
])('the estimate for %s is enough, and less than twice the peak', (_, size, tmpfsMb, peakMb) => {
  const { tmpfs, peak } = estimateMemory(size)
  expect(tmpfs / 1e6).toBeGreaterThan(tmpfsMb)
  expect(peak / 1e6).toBeGreaterThan(peakMb)
  expect(peak / 1e6).toBeLessThan(2 * peakMb)
})

test('a snapshot that fits says what it needs', () => {
  expect(checkMemory(LARGE, { available: 8 * GB, total: 16 * GB })).toBe(
    'the test needs about 6.17 GB of memory for 1 GB in 30,000 entries; 8 GB is available',
  )
})

test('a snapshot is refused when too little memory is available', () => {
  expect(() => checkMemory(LARGE, { available: 4 * GB, total: 16 * GB })).toThrow('only 4 GB')
})

test('many small entries are refused when they overflow the tmpfs', () => {
  const size = { bytes: 0.5 * GB, entries: 4e6 }
  expect(() => checkMemory(size, { available: 8 * GB, total: 8 * GB })).toThrow('holds only 4 GB')
})

test('200,000 secrets fit into 2 GB, unless an audit device logs each read', () => {
  const size = { bytes: 132e6, entries: 400_000 }
  const memory = { available: 2 * GB, total: 16 * GB }
  expect(checkMemory(size, memory)).toContain('needs about 1.52 GB')
  expect(() => checkMemory(size, memory, true)).toThrow('only 2 GB')
})
