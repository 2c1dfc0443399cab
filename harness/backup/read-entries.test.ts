import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { forgeEntry, forgeSnapshot } from '../../tests/support/forged-snapshot.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { readEntries } from './read-entries.ts'

test.each([
  ['core/seal-config', 'leftOut'],
  ['raftchunking/7/0', 'leftOut'],
  ['core/mounts', 'damaged'],
  ['logical/a/core/seal-config', 'damaged'],
  ['logical/a/raftchunking/7/0', 'damaged'],
])('if the server cannot decrypt %s, it counts as %s', async (key, outcome) => {
  const path = join(newFolder(), 'a.snap')
  writeFileSync(path, forgeSnapshot(forgeEntry(key)))
  const call = async () => {
    throw new VaultError('a', 'GET', key, 400, { errors: ['decryption failed'] })
  }
  const { entries } = await readEntries({ call } as unknown as VaultApi, {
    path,
    savedAt: 0,
    wasRead: async () => false,
    authorities: new Set(),
    isSealed: () => false,
    describe: String,
  })
  expect(entries).toMatchObject({ stored: 1, [outcome]: 1 })
})
