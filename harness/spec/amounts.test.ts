import { expect, test } from 'vitest'
import { parseBandwidth, parseBytes } from '../lib/bytes.ts'
import { computeValueBytes, describeAmounts, scaleAmounts, syntheticData } from './amounts.ts'

test.each([
  ['only bytes are secrets of 4 kB', { bytes: 500e6 }, 4096],
  ['only secrets have small values', { secrets: 1_000_000 }, 200],
  ['both give the size of a value', { bytes: 100e6, secrets: 10_000 }, 9400],
])('%s', (_, stated, valueBytes) => {
  const amounts = syntheticData(stated)
  expect(amounts).toMatchObject(stated)
  expect(computeValueBytes(amounts) / valueBytes).toBeCloseTo(1, 1)
})

test.each([
  ['too few bytes for the secrets', { bytes: 1e6, secrets: 100_000 }],
  ['too few bytes for the leases', { bytes: 1e6, leases: 100_000 }],
  ['too few secrets for the bytes', { bytes: 2e9, secrets: 3 }],
  ['no secrets for the bytes', { bytes: 50e6, secrets: 0, entities: 10 }],
])('with %s, nothing is smaller than stated, and each value can be stored', (_, stated) => {
  const amounts = syntheticData(stated)
  for (const [name, amount] of Object.entries(stated)) {
    expect(amounts[name as 'bytes'], name).toBeGreaterThanOrEqual(amount)
  }
  if (amounts.secrets > 0) expect(computeValueBytes(amounts)).toSatisfy((n) => n > 0 && n < 2 ** 20)
})

test('another size has the same shape', () => {
  const shape = syntheticData({ bytes: 1e9, secrets: 200_000, leases: 40_000, entities: 8000 })
  expect(describeAmounts(scaleAmounts(shape, 250e6))).toBe(
    '250 MB: 50,000 secrets, 10,000 leases, 2,000 entities',
  )
})

test('sizes and bandwidths are read with their units', () => {
  expect(['500MB', '1.5 GiB', '4096'].map(parseBytes)).toEqual([500e6, 1.5 * 2 ** 30, 4096])
  expect(parseBandwidth('100Mbit/s')).toBe(100e6)
  for (const text of ['500M', '5mb', '-1GB', '0MB', ''])
    expect(() => parseBytes(text)).toThrow('500MB')
  expect(() => parseBandwidth('100MB/s')).toThrow('100Mbit/s')
})
