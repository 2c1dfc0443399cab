import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CHECKOUT } from './support/checkout.ts'

// Dependabot and other tools write this file too, and may ignore .npmrc.
test('package-lock.json names no registry, so that it works with any mirror', () => {
  const lock = readFileSync(join(CHECKOUT, 'package-lock.json'), 'utf8')
  const addresses = lock.match(/"resolved": "\w+:.*/g) ?? []
  expect(addresses, 'Run "npm install --package-lock-only" to remove them').toEqual([])
})

test('package.json has no dependencies, which each user would have to download', () => {
  const manifest = JSON.parse(readFileSync(join(CHECKOUT, 'package.json'), 'utf8'))
  expect(manifest.dependencies, 'Use "npm install --workspace harness"').toBeUndefined()
})
