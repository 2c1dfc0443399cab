import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { zipSync } from 'fflate'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { findIn } from '../../tests/support/find-backup.ts'
import { newFolder } from '../../tests/support/new-folder.ts'

const fixtures = join(import.meta.dirname, '../../fixtures')
const snapshot = (name: string) => join(fixtures, 'snapshots', `${name}.snap`)

const ERROR = '{"errors":["permission denied"]}'

/** Files by name, the oldest first: text, or the name of a snapshot in `fixtures/`. */
function folderWith(files: Readonly<Record<string, string>>): string {
  const folder = newFolder()
  for (const [i, [name, content]] of Object.entries(files).entries()) {
    const path = join(folder, name)
    mkdirSync(dirname(path), { recursive: true })
    if (/^(vault|openbao)-/.test(content)) copyFileSync(snapshot(content), path)
    else writeFileSync(path, content)
    // All of them later than the snapshots
    const at = new Date(Date.parse('2027-01-01') + i * 1000)
    utimesSync(path, at, at)
  }
  return folder
}

describe('of several files', () => {
  test.each<[string, Readonly<Record<string, string>>, string, RegExp | undefined]>([
    [
      'the newest snapshot counts, whatever the times of copied files say',
      { 'b.snap': 'openbao-transit', 'a.snap': 'openbao-shamir' },
      'b.snap',
      undefined,
    ],
    [
      'a job that failed last night is named',
      { 'mon.snap': 'vault-awskms', 'tue.snap': ERROR },
      'tue.snap',
      /token was refused/,
    ],
    [
      'an empty file in place of the backup is named',
      { '1/vault': 'vault-awskms', '2/vault': '' },
      '2/vault',
      /^empty/,
    ],
    [
      'a failed backup with a later date in its name is named, even if it was copied first',
      { 'vault-20270102.snap': ERROR, 'vault-20270101.snap': 'vault-awskms' },
      'vault-20270102.snap',
      /token was refused/,
    ],
    [
      'an empty mark of the job is skipped',
      { 'vault.snap': 'vault-awskms', SUCCESS: '' },
      'vault.snap',
      undefined,
    ],
    [
      'the dump of another program is skipped',
      { 'vault-1.gz': 'vault-awskms', 'postgres-1.gz': '-- PostgreSQL' },
      'vault-1.gz',
      undefined,
    ],
    [
      'a job that failed is named, whose files have the names of days',
      { 'monday.gz': 'vault-awskms', 'tuesday.gz': ERROR },
      'tuesday.gz',
      /token was refused/,
    ],
    [
      'the newest is named when there is no backup',
      { 'a.snap': '', 'b.snap': ERROR },
      'b.snap',
      /token was refused/,
    ],
  ])('%s', async (_, files, name, problem) => {
    const found = await findIn(folderWith(files))
    expect(found.name).toBe(name)
    if (problem === undefined) expect(found.problem).toBeUndefined()
    else expect(found.problem).toMatch(problem)
  })
})

/** The first files of a snapshot, as both Vault and Consul write them. */
const snapshotWith = (id: string, state: string | Buffer) => {
  const folder = newFolder()
  writeFileSync(join(folder, 'meta.json'), `{"Version":1,"ID":"${id}","Index":85}`)
  writeFileSync(join(folder, 'state.bin'), state)
  return spawnSync('tar', ['-czf', '-', '-C', folder, 'meta.json', 'state.bin']).stdout
}

test('a newer snapshot of Consul does not hide that of Vault', async () => {
  const folder = folderWith({ 'vault.snap': 'vault-awskms' })
  writeFileSync(join(folder, 'consul.snap'), snapshotWith('2-85-1798250400000', 'consul'))
  expect(await findIn(folder)).toMatchObject({ name: 'vault.snap', problem: undefined })
  rmSync(join(folder, 'vault.snap'))
  await expect(findIn(folder)).rejects.toThrow(/snapshot of Consul or Nomad/)
})

test('a packed backup that was truncated is damaged, and named', async () => {
  const folder = newFolder()
  const packed = gzipSync(snapshotWith('bolt-snapshot', randomBytes(500_000)))
  writeFileSync(join(folder, 'vault.snap.gz'), packed.subarray(0, packed.length / 2))
  const { name, problem } = await findIn(folder)
  expect([name, problem]).toEqual(['vault.snap.gz', expect.stringMatching(/^truncated or damaged/)])
})

/** The first half of a tar archive with one file. */
const cutTar = () => {
  const folder = newFolder()
  writeFileSync(join(folder, 'vault.hcl'), randomBytes(20_000))
  return spawnSync('tar', ['-cf', '-', '-C', folder, 'vault.hcl']).stdout.subarray(0, 10_000)
}

test('an archive that is truncated does not hide a good backup', async () => {
  const folder = folderWith({ 'vault.snap': 'vault-awskms' })
  writeFileSync(join(folder, 'etc.tar'), cutTar())
  utimesSync(join(folder, 'etc.tar'), new Date('2028-01-01'), new Date('2028-01-01'))
  const { name, problem, skipped } = await findIn(folder)
  expect([name, problem]).toEqual(['vault.snap', undefined])
  expect(skipped).toContainEqual(expect.stringMatching(/^etc.tar: an archive that is truncated/))
  rmSync(join(folder, 'vault.snap'))
  expect((await findIn(folder)).problem).toMatch(/^an archive that is truncated/)
})

/** A zip archive whose members are packed with bzip2, as its header says. */
const rareZip = () => {
  const zip = Buffer.from(zipSync({ 'vault.db': readFileSync(snapshot('vault-awskms')) }))
  for (const [header, at] of [
    ['PK\x03\x04', 8],
    ['PK\x01\x02', 10],
  ] as const) {
    for (let i = zip.indexOf(header); i >= 0; i = zip.indexOf(header, i + 1)) zip[i + at] = 12
  }
  return zip
}

test.each<[string, () => Buffer, RegExp]>([
  ['with lz4, which is missing', () => Buffer.from('04224d18', 'hex'), /lz4.*: install lz4$/],
  ['as 7z', () => Buffer.from('377abcaf', 'hex'), /is a 7z archive: 7z x -so .*snapshot test -$/],
  ['with bzip2 in a zip', rareZip, /unzip -p FILE vault.db \| .*snapshot test -$/],
])('a backup that is packed %s is not called damaged', async (_, make, hint) => {
  const folder = newFolder()
  writeFileSync(join(folder, 'vault.snap'), make())
  vi.stubEnv('PATH', '/nowhere')
  onTestFinished(() => void vi.unstubAllEnvs())
  await expect(findIn(folder)).rejects.toThrow(hint)
})

test('an unpacked snapshot says how to pack it again', async () => {
  const folder = newFolder()
  spawnSync('tar', ['-xmzf', snapshot('vault-awskms'), '-C', folder])
  await expect(findIn(folder)).rejects.toThrow(
    /is an unpacked snapshot: tar -czf - .*snapshot test -$/,
  )
})

test('a backup below 300 newer files is found on a disk', async () => {
  const logs = Array.from({ length: 300 }, (_, i) => [`logs/${i}.log`, 'a request'])
  const folder = folderWith({ 'vault.snap': 'vault-awskms', ...Object.fromEntries(logs) })
  expect((await findIn(folder)).name).toBe('vault.snap')
})
