import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { ensureHostProgram } from '../../lib/packages/host-programs.ts'
import { Secret } from '../../lib/secret.ts'
import type { FileKeys } from './file-kinds.ts'
import { unpack } from './unpack.ts'

const SNAPSHOT = join(import.meta.dirname, '../../../fixtures/snapshots/openbao-shamir.snap')
const folder = mkdtempSync(join(tmpdir(), 'unpack-'))
beforeAll(() => void vi.stubEnv('GNUPGHOME', folder))
afterAll(() => {
  spawnSync('gpgconf', ['--kill', 'all'])
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

/** The snapshot in a file, or else why there is none. */
async function open(file: Buffer, keys: FileKeys = {}) {
  const items = unpack('backup', Readable.from([file]), folder, keys)
  return Array.fromAsync(items, async ({ content, ...other }) =>
    content ? await buffer(content) : other,
  )
}

const locked = (is: RegExp) => [{ name: 'backup', is: expect.stringMatching(is), isLocked: true }]

describe.each(['--no-armor', '--armor'])('a file of gpg --symmetric %s', (form) => {
  const how = ['--batch', '--quiet', '--no-symkey-cache', '--s2k-count', '65536', form]
  const encrypt = () => execFileSync('gpg', [...how, '--passphrase', 'two words', '-co-', SNAPSHOT])

  test('is decrypted with its passphrase', async () => {
    const passphrase = new Secret('two words\n')
    expect(await open(encrypt(), { passphrase })).toEqual([readFileSync(SNAPSHOT)])
  })

  test('names the option for its passphrase', async () => {
    expect(await open(encrypt())).toEqual(locked(/a passphrase; give it with --passphrase-fd 4/))
  })

  test('is not called damaged when the passphrase is wrong', async () => {
    const passphrase = new Secret('another')
    expect(await open(encrypt(), { passphrase })).toEqual(locked(/Bad session key/))
  })
})

describe.each([[[]], [['--armor']]])('a file of age %j', (form) => {
  // Made for this test.
  const identity = new Secret(
    'AGE-SECRET-KEY-18KV3NC98QPNKRN868HRZM3KEZKGYF0AJ0XS2RQHTKPPKDCK0LEHQZCD2M7\n',
  )
  const another = new Secret(
    'AGE-SECRET-KEY-17634FWLMUN8MJCZ6TDCP50RMMKEEN5ZH27F2AG5Q84GYHFUY4EPQ5VT0SY\n',
  )
  const recipient = 'age1s6tu8fvhafshg92l7y2qj6szaxh88dpwgdumzcwd4kt9lh4w3p6qfra0um'
  const encrypt = async () =>
    execFileSync(await ensureHostProgram('age'), [...form, '--recipient', recipient, SNAPSHOT])

  test('is decrypted with its identity', async () => {
    expect(await open(await encrypt(), { identity })).toEqual([readFileSync(SNAPSHOT)])
  })

  test('is not called damaged when the identity is wrong', async () => {
    expect(await open(await encrypt(), { identity: another })).toEqual(locked(/no identity match/))
  })

  test('does not quote a file that is no identity', async () => {
    const found = await open(await encrypt(), { identity: new Secret('hunter2\n') })
    expect(found).toEqual(locked(/cannot be read: .age/))
    expect(JSON.stringify(found)).not.toContain('hunter2')
  })
})

test.each(['xz', 'base64 | bzip2'])('a snapshot is found below %s', async (command) => {
  const input = readFileSync(SNAPSHOT)
  expect(await open(execFileSync('sh', ['-c', command], { input }))).toEqual([input])
})
