import { expect, test } from 'vitest'
import { getNamePattern } from './listing.ts'

test.each([
  ['vault-Mon.snap', 'vault-Tue.snap', true],
  ['vault-monday-01.snap', 'vault-sunday-07.snap', true],
  ['vaultMontag.snap', 'vaultDienstag.snap', true],
  ['Thu Dec 31 23:00:00 CET 2026.snap', 'Fri Jan  1 00:00:00 CET 2027.snap', true],
  ['prod-Mon.snap', 'test-Mon.snap', false],
  ['monitor-1.snap', 'sunset-1.snap', false],
])('whether %s and %s have one pattern is %s', (one, other, isSame) => {
  expect(getNamePattern({ name: one }) === getNamePattern({ name: other })).toBe(isSame)
})
