import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CHECKOUT } from './support/checkout.ts'

// Dependabot and other tools write this file too, and may ignore .npmrc.
test('package-lock.json names no registry, so that it works with any mirror', () => {
  const lock = readFileSync(join(CHECKOUT, 'package-lock.json'), 'utf8')
  const addresses = lock.match(/"resolved": .*/g) ?? []
  expect(addresses, 'Run "npm install --package-lock-only" to remove them').toEqual([])
})

test('no production package is only a peer dependency, which npm would not bundle', () => {
  type Lock = { readonly packages: Record<string, { peer?: true; dev?: true }> }
  const { packages }: Lock = JSON.parse(readFileSync(join(CHECKOUT, 'package-lock.json'), 'utf8'))
  const peers = Object.entries(packages).flatMap(([path, { peer, dev }]) =>
    peer && !dev ? path : [],
  )
  expect(peers, 'Add them to "dependencies" in package.json').toEqual([])
})
