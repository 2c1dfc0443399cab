import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { forgeEntry, forgeFiles, forgeTar } from '../../../tests/support/forged-snapshot.ts'
import { readSnapshot } from '../../cluster/snapshot/snapshot.ts'
import { findLosses } from './losses.ts'

const KV = 'logical/kv/8ed70000-0000-0000-0000-000000000000'

/** Returns a snapshot with `count` storage keys of this shape. `#` is a hash, and `%` a byte. */
function save(key: string, count: number, seconds = 0): Buffer {
  const keys = Array.from({ length: count }, (_, i) =>
    key.replaceAll('#', hash('sha256', `${i}`)).replace('%', `${10 + i}`),
  )
  const entries = [...keys, 'logical/identity/casesensitivity'].map((each) => forgeEntry(each))
  const mtime = Buffer.from(seconds.toString(8).padStart(11, '0'))
  return gzipSync(forgeTar(forgeFiles(Buffer.concat(entries)).map((file) => ({ ...file, mtime }))))
}

const read = async (key: string, count: number) =>
  (await readSnapshot(Readable.from([save(key, count)]))).inventory

test.each([
  ['logical/a/policy/#', 'keys in the mount with the UUID a'],
  ['namespaces/n/logical/a/key/#', 'keys in the mount with the UUID a'],
  ['logical/a/config/issuer/#', 'issuers in the mount with the UUID a'],
  ['auth/a/role/#', 'roles in the mount with the UUID a'],
  ['auth/a/user/#', 'users in the mount with the UUID a'],
  ['logical/a/checkout/#', 'entries in the mount with the UUID a'],
  ['logical/a/archive/#', 'entries in the mount with the UUID a'],
  ['logical/a/certs/www-%', 'entries in the mount with the UUID a'],
  ['logical/a/507f1f77bcf86cd7994390%/password', 'entries in the mount with the UUID a'],
  [`${KV}/metadata/#`, 'secrets in the mount with the UUID kv'],
  ['sys/policy/default-%', 'policies'],
  ['namespaces/n/sys/policy/#', 'policies'],
])('the loss of 20 of 21 entries like %s is found', async (key, what) => {
  expect(findLosses(await read(key, 21), await read(key, 1))).toEqual([`${what} fell from 21 to 1`])
})

test.each([
  'auth/a/secret_id/#/#',
  'auth/a/accessor/#',
  'logical/a/certs/1a-1f-9f-fe-99-09-90-20-%',
  'logical/a/revoked/1a-1f-9f-fe-99-09-90-20-%',
  'logical/a/otp/#',
  'logical/a/wal/8ed70000-0000-0000-0000-0000000000%',
  'logical/a/PRMjtAPXfph2JsaW34i7QW%/note',
  'logical/a/oidc_tokens/public_keys/#',
  `${KV}/versions/4f4/#`,
  'sys/expire/id/auth/token/create/#',
  'sys/policy/default-ceiling',
])('entries like %s may all disappear', async (key) => {
  expect(findLosses(await read(key, 21), await read(key, 0))).toEqual([])
})

test('a mount that was created again with new keys is a loss', () => {
  const withKeys = (id: string) => ({
    mounts: [{ id, path: 'transit/', items: { keys: 21 } }],
    policies: 0,
  })
  expect(findLosses(withKeys('old'), withKeys('new'))).toEqual(['the mount transit/ is gone'])
})

const [SECRET, KEY, V1] = [`${KV}/metadata/#`, 'logical/a/policy/#', 'logical/a/payroll/#']
const TEN = 'expect: { secrets: 10 }'

test.each([
  ['an empty Vault', SECRET, [0, 0], '', 1, 'The snapshot is empty'],
  ['too few secrets', SECRET, [9, 9], TEN, 1, 'backups.expect.secrets is 10'],
  ['enough secrets', SECRET, [9, 10], TEN, 0, '10 secrets'],
  ['lost keys', KEY, [21, 1], '', 1, 'Since 0.snap, keys in the mount'],
  ['too few entries of any kind', V1, [9, 9], TEN, 1, 'backups.expect.secrets is 10'],
  ['entries that may be secrets', V1, [10, 10], TEN, 0, 'not checked backups.expect.secrets'],
  [
    'expected mounts',
    KEY,
    [1, 1],
    'expect: { mounts: [a] }',
    0,
    'not checked backups.expect.mounts',
  ],
  ['a lag without a copy', KEY, [1, 1], 'copy-lag: 1h', 0, 'not checked backups.copy-lag'],
])('snapshot rpo judges a location with %s', async (_, key, counts, setting, status, text) => {
  const root = mkdtempSync(join(tmpdir(), 'losses-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(join(root, 'backups'))
  for (const [i, count] of counts.entries()) {
    const [path, at] = [
      join(root, `backups/${i}.snap`),
      Math.floor(Date.now() / 1000) + (i - 2) * 1800,
    ]
    writeFileSync(path, save(key, count, at))
    utimesSync(path, at, at)
  }
  const project = `objectives: { rto: 1h, rpo: 1h }\nbackups: { location: backups, ${setting} }`
  writeFileSync(join(root, 'vault-drill.yaml'), project)
  const called = await callDrill(['snapshot', 'rpo', '--project', root, '--out', root])
  expect(called).toMatchObject({ status, stdout: expect.stringContaining(text) })
  expect(called.stdout.includes('not checked')).toBe(text.includes('not checked'))
  expect(readFileSync(join(root, 'latest/snapshot-rpo/events.jsonl'), 'utf8')).not.toContain(
    'payroll',
  )
})
