import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { unpack } from './unpack.ts'

const SNAPSHOT = join(import.meta.dirname, '../../../fixtures/snapshots/openbao-shamir.snap')
const folder = mkdtempSync(join(tmpdir(), 'unpack-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('a download that breaks off says nothing about the file', async () => {
  const download = async function* () {
    yield execFileSync('gzip', ['-c', SNAPSHOT])
    yield execFileSync('gzip', { input: randomBytes(200_000) }).subarray(0, 100_000)
    throw Object.assign(new Error('aborted'), { code: 'ECONNRESET' })
  }
  const read = async () => {
    for await (const { content } of unpack('backup', download(), folder)) {
      if (content) await buffer(content)
    }
  }
  await expect(read()).rejects.toThrow('aborted')
})

describe.each([
  ['file storage', ['core/_keyring', 'core/_mounts', 'logical/1234/_app']],
  ['Raft', ['data/vault.db', 'data/raft/raft.db']],
])('a data folder of %s is not tested', (storage, files) => {
  const data = join(folder, storage)
  beforeAll(() => {
    for (const file of files) {
      mkdirSync(dirname(join(data, file)), { recursive: true })
      writeFileSync(join(data, file), '{"Value":"AAAAAQ=="}')
    }
    execFileSync('tar', ['-czf', `${data}.tar.gz`, '-C', data, '.'])
  })

  test.each([
    ['as a tar archive', `${data}.tar.gz`],
    ['as it is', data],
  ])('%s', async (_, place) => {
    const { stdout, stderr, status } = await callDrill(['snapshot', 'test', place, '--out', folder])
    expect(stderr).toMatch(/not tested, because .* a copy of a server's data folder.*snapshot save/)
    expect(stdout + stderr).not.toMatch(/cannot be restored|_keyring|raft\.db/)
    expect(status).toBe(2)
  })
})

test('a file of openssl enc is locked, and not damaged', async () => {
  const file = Readable.from([Buffer.from('U2FsdGVkX1+Ip0jWIWadSeiJ\n')])
  expect(await Array.fromAsync(unpack('backup', file, folder))).toEqual([
    { name: 'backup', is: expect.stringContaining('openssl enc'), isLocked: true },
  ])
})
