import { open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { inNewFolder } from '../cluster/snapshot/unpack.ts'
import { askForKeys } from './keys.ts'

const SEAL = { type: 'shamir', shares: 5, threshold: 3, keyIds: [] }

const readFrom = (sharesFd: number) =>
  askForKeys(SEAL, { sharesFd }, false, new AbortController().signal)

test.each([
  ['too few keys', 'one two', /the snapshot needs 3 keys, and got 2/],
  ['encrypted keys', '["wcFMA1", "wcFMA2", "wcBMA3"]', /still encrypted: decrypt each with/],
])('a file with %s is refused', (_, text, why) =>
  inNewFolder(async (folder) => {
    await writeFile(join(folder, 'keys'), text)
    await using file = await open(join(folder, 'keys'))
    await expect(readFrom(file.fd)).rejects.toThrow(why)
  }),
)

test('a descriptor that is not open is refused', async () => {
  await expect(readFrom(99_999)).rejects.toThrow('cannot be read; open it, as with 99999< FILE')
})
