import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import type { VaultApi } from '../cluster/vault/api.ts'
import { findAlreadyRead } from './already-read.ts'

const ID = '0b1e6c2a-7d43-4f0e-9a55-3c2f8e1d6b70'
const api = { call: async () => ({ data: { value: 'salt' } }) } as unknown as VaultApi

const locate = (version: string): string =>
  `${ID}/versions/${hash('sha256', `salt${version}`).replace(/^.../, '$&/')}`

test.each([
  ['the returned version', true, 1, locate('a|2'), true],
  ['an older version', true, 2, locate('a|1'), false],
  ['the metadata, if each secret was found', true, 2, `${ID}/metadata/a`, true],
  ['the metadata, if one was not', true, 1, `${ID}/metadata/a`, false],
  ['the configuration', true, 2, `${ID}/config`, false],
  ['a secret of version 1, if each was returned', false, 2, 'a', true],
  ['a secret of version 1, if one was not', false, 1, 'a', false],
])('whether the API has read %s', async (_, hasVersions, returned, key, expected) => {
  const secrets = { stored: 2, returned, deleted: 0, destroyed: 0, unreadable: 0, denied: 0 }
  const store = { hasVersions, secrets, versions: ['a|2'] }
  const wasRead = findAlreadyRead(api, new Map([['logical/a/', store]]))
  expect(await wasRead('logical/a/', key)).toBe(expected)
  expect(await wasRead('logical/b/', key)).toBe(false)
})
