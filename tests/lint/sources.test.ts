import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CHECKOUT } from '../support/checkout.ts'
import { UNCHECKED } from './sources.ts'

test('unchecked.txt names no deleted file, whose path a new file could take', () => {
  expect(UNCHECKED.filter((path) => !existsSync(join(CHECKOUT, path)))).toEqual([])
})

test('unchecked.txt does not grow', () => {
  expect(UNCHECKED.length).toBeLessThanOrEqual(46)
})
