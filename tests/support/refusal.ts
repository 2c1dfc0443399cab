import { expect } from 'vitest'

/** Checks that a rule refuses for this reason, and compares its whole message with the test's snapshot. */
export function expectRefusal(check: () => unknown, says: string | RegExp): void {
  expect(check).toThrow(says)
  expect(check).toThrowErrorMatchingSnapshot()
}
