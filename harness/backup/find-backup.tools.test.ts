/** The output of real backup jobs, which use Bash, GPG, Python and restic. */

import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { findIn } from '../../tests/support/find-backup.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { chooseBackup } from './choose-backup.ts'

const fixtures = join(import.meta.dirname, '../../fixtures')
const snapshot = (name: string) => join(fixtures, 'snapshots', `${name}.snap`)

/** A `vault` that saves a kept snapshot, and a key for what jobs encrypt. */
const tools = mkdtempSync(join(tmpdir(), 'tools-'))
const env = { ...process.env, PATH: `${tools}:${process.env.PATH}`, GNUPGHOME: tools }
beforeAll(() => {
  const save = `#!/bin/sh
cat '${snapshot('vault-awskms')}' > "$5"
sleep 0.02 # Files get their time from a clock that ticks every few ms.
`
  writeFileSync(join(tools, 'vault'), save, { mode: 0o755 })
  // By default, GPG takes a second to make an RSA key, and calibrates its password hash to be slow.
  writeFileSync(join(tools, 'gpg-agent.conf'), 's2k-count 65536\n')
  const key = ['--quick-generate-key', 'backup@example.com', 'future-default']
  spawnSync('gpg', ['--batch', '--passphrase', '', ...key], { env })
  vi.stubEnv('GNUPGHOME', tools)
})
afterAll(() => {
  vi.unstubAllEnvs()
  spawnSync('gpgconf', ['--kill', 'all'], { env })
  rmSync(tools, { recursive: true })
})

/** Folder with the output of a backup job in `fixtures/backups/`. */
function outputOf(job: string): string {
  const folder = newFolder()
  const { status, stderr } = spawnSync(join(fixtures, 'backups', job), [folder], { env })
  expect(status, String(stderr)).toBe(0)
  return folder
}

test.each<[string, string, readonly unknown[]]>([
  [
    'folder-for-each-night',
    '20261223-0200/vault.snap',
    [
      '20261223-0200/metadata.json: a text, not a backup: JSON',
      '20261223-0200/policies.json: a text, not a backup: JSON',
      expect.stringMatching(/^20261223-0200\/vault-config.tar.gz: etc\/vault.hcl: a text/),
    ],
  ],
  [
    'zip-with-keys',
    'vault.zip: vault.db',
    ['vault.zip: unseal_keys.json: a text, not a backup: JSON'],
  ],
  [
    'cron-script',
    'vault-backup-20261223_020001.snap',
    [expect.stringMatching(/^backup.log: a text/)],
  ],
  ['weekdays', 'vault-Wed.snap.gz', []],
  [
    'encrypted',
    '20261223/vault-raft.snap.gpg',
    [
      expect.stringMatching(/^20261223\/manifest.txt: a text/),
      expect.stringMatching(/^20261223\/vault-keys.gpg: encrypted with GPG and a passphrase/),
    ],
  ],
  ['snapshot-agent', 'raft-snapshot-2026-12-23T02-00-00Z-0000.snap', []],
])('of the job "%s", the newest backup is found', async (job, name, skipped) => {
  expect(await findIn(outputOf(job))).toEqual({ name, problem: undefined, skipped })
})

test('a repository of restic says how to get the backup out', async () => {
  await expect(findIn(outputOf('restic'))).rejects.toThrow(
    /is a repository of restic: restic dump latest FILE \| vault-drill snapshot test -$/,
  )
})

test('a backup that had to be decrypted leaves no file when the command is killed', async () => {
  const folder = newFolder()
  const { file } = await chooseBackup(outputOf('encrypted'), folder)
  expect(readdirSync(folder)).toEqual([])
  expect(readFileSync(file?.path ?? '')).toEqual(readFileSync(snapshot('vault-awskms')))
})
