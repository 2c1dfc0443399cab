import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'

const fixtures = join(import.meta.dirname, '../../fixtures/snapshots')
const fixture = join(fixtures, 'openbao-shamir.snap')

const drill = (args: readonly string[]) => callDrill(['snapshot', ...args])

test('a folder gives one line for each backup, and fails when one is invalid', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'snapshots-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, '2026'))
  copyFileSync(fixture, join(folder, '2026/a.snap'))
  writeFileSync(join(folder, 'a.snap.sha256'), 'its checksum')
  writeFileSync(join(folder, 'b.snap'), '')
  const { stdout, status } = await drill(['inspect', folder])
  expect(stdout.trim().split('\n')).toEqual([
    expect.stringMatching(/2026\/a\.snap: valid, saved .* ago, needs 3 of 5 unseal keys$/),
    expect.stringMatching(/b\.snap: empty: the backup job failed/),
  ])
  expect(status).toBe(1)
})

test('a truncated file gets its problem, and no counts', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'snapshots-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'cut.snap'), readFileSync(fixture).subarray(0, -2000))
  expect(await drill(['inspect', join(folder, 'cut.snap')])).toMatchObject({
    stdout: expect.stringMatching(/^.*is truncated.*\n$/),
    status: 1,
  })
})

test('a valid snapshot names the keys that unseal it', async () => {
  const { stdout, status } = await drill(['inspect', fixtures])
  expect([...stdout.matchAll(/ago, needs (.*)/g)].map(([, keys]) => keys)).toEqual([
    '3 of 5 unseal keys',
    'version 1 of a transit key, whose name and server are in the old configuration',
    expect.stringMatching(/^the KMS key arn:aws:kms:/),
  ])
  expect(status).toBe(0)
})

test('a backup comes through a pipe', () => {
  const args = [join(import.meta.dirname, '../cli.ts'), 'snapshot', 'inspect', '-']
  const input = readFileSync(fixture)
  const { stdout, status } = spawnSync(process.execPath, args, { input, encoding: 'utf8' })
  expect(stdout).toMatch(/^-: valid, .* unseal keys\n +server +OpenBao 2\.6\.2$/m)
  expect(status).toBe(0)
})

test('a file that is not there is a usage error', async () => {
  expect((await drill(['inspect', '/nowhere.snap'])).status).toBe(64)
})
