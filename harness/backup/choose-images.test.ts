import { expect, test } from 'vitest'
import { resolveImageVersion } from '../lib/packages/recipe.ts'
import { isAllowedRelease } from './choose-images.ts'

test.each<[string, Parameters<typeof isAllowedRelease>[2], boolean]>([
  [resolveImageVersion('vault'), {}, true],
  [resolveImageVersion('vault', 'previous'), {}, true],
  ['99.0.0', {}, true],
  ['1.9.0', {}, false],
  ['99.0.0-rc1', {}, false],
  ['99.example/vault:1', {}, false],
  ['1.15.2', { version: '1.15.2' }, true],
  ['1.15.1', { version: '1.15.2' }, false],
  ['1.15.2', { product: 'openbao', version: '1.15.2' }, false],
  [resolveImageVersion('vault', 'previous'), { version: 'current' }, false],
])('a snapshot may select Vault %s in a project with %j: %s', (version, declared, isAllowed) => {
  expect(isAllowedRelease('vault', version, declared)).toBe(isAllowed)
})
