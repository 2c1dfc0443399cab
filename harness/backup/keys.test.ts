import { open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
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

test.each([
  ['the recovery keys after an empty token', ['', 'a', 'b', 'c'], ['a', 'b', 'c'], undefined],
  ['nothing else after a token', ['t'], [], 't'],
  ['keys that may be left out', ['', '', '', ''], [], undefined],
])('with auto-unseal, a terminal asks for %s', async (_, answers, shares, token) => {
  const terminal = Object.assign(new PassThrough(), { isTTY: true })
  const left = [...answers]
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(terminal as never)
  vi.spyOn(process.stderr, 'write').mockImplementation(
    (text) => text === '\n' || terminal.write(`${left.shift()}\n`),
  )
  const keys = await askForKeys(
    { ...SEAL, type: 'awskms' },
    {},
    false,
    new AbortController().signal,
  )
  expect(keys.shares.map((share) => share.reveal())).toEqual(shares)
  expect(keys.token?.reveal()).toBe(token)
  expect(left).toEqual([])
})
