import { spawnSync } from 'node:child_process'
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { forgeEntry, forgeSnapshot } from '../../tests/support/forged-snapshot.ts'
import { listLoaded } from '../../tests/support/loaded-modules.ts'
import { newFolder } from '../../tests/support/new-folder.ts'

const snapshot = (name: string) =>
  join(import.meta.dirname, '../../fixtures/snapshots', `${name}.snap`)
const backup = snapshot('openbao-shamir')

/** No AWS settings and no credentials. */
const NO_AWS = {
  ...Object.fromEntries(
    Object.keys(process.env)
      .filter((name) => name.startsWith('AWS_'))
      .map((name) => [name, undefined]),
  ),
  HOME: '/nowhere',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
}

const ANY_AGE = ['--max-age', '36500d']

/** With Docker, a test would get its images before it checks the seal. */
const NO_DOCKER = { DOCKER_HOST: 'unix:///nowhere' }

/** `keys` are given through a file descriptor. */
function testSnapshot(
  file: string,
  options: readonly string[] = [],
  { env, keys }: { readonly env?: NodeJS.ProcessEnv; readonly keys?: string } = {},
) {
  const shares = keys === undefined ? [] : ['--shares-fd', String(descriptorOf(keys))]
  const args = ['snapshot', 'test', file, '--out', newFolder(), ...ANY_AGE, ...shares, ...options]
  return callDrill(args, { ...NO_AWS, ...NO_DOCKER, ...env })
}

function descriptorOf(content: string): number {
  const descriptor = openSync(fileWith(content), 'r')
  onTestFinished(() => closeSync(descriptor))
  return descriptor
}

function fileWith(content: string | Buffer): string {
  const path = join(newFolder(), 'a.snap')
  writeFileSync(path, content)
  return path
}

test.each<[string, () => string | Buffer, RegExp]>([
  [
    'an error response',
    () => '{"errors":["permission denied"]}',
    /^ {2}The backup cannot be restored\.\n {2}It is an error response of Vault: the job's token was refused\./m,
  ],
  [
    'a snapshot that is truncated',
    () => readFileSync(backup).subarray(0, 15_000),
    /^ {2}The backup cannot be restored\.\n {2}It is a snapshot that is truncated\./m,
  ],
  [
    'a snapshot that names an image',
    () => forgeSnapshot(forgeEntry('core/versions/0-stand-in:2.0.1')),
    /^ {2}The backup cannot be restored\.\n {2}It is a damaged or forged snapshot: its version is not/m,
  ],
])('%s is a failed backup', async (_, content, sentence) => {
  const { stdout, status } = await testSnapshot(fileWith(content()))
  expect(stdout).toMatch(sentence)
  expect(status).toBe(1)
})

describe('the test is inconclusive, and does not blame the snapshot,', () => {
  test.each<[string, () => Parameters<typeof testSnapshot>, RegExp]>([
    [
      'without its keys',
      () => [backup],
      /the snapshot needs 3 keys, and got 0\.\n {2}Give them with --shares-fd 0 < FILE/,
    ],
    [
      'without Docker',
      () => [backup, [], { keys: 'a b c' }],
      /Docker is not installed or not started/,
    ],
    [
      'without AWS credentials',
      () => [snapshot('vault-awskms')],
      /the snapshot needs the KMS key arn:aws:kms:\S+, which cannot be used\.\n {2}CredentialsProviderError.*aws configure export-credentials/,
    ],
    [
      'when the KMS is unreachable',
      () => [snapshot('vault-awskms'), [], { env: SOME_CREDENTIALS }],
      /the snapshot needs the KMS key arn:aws:kms:\S+, which cannot be used\.\n {2}.*ECONNREFUSED/,
    ],
    [
      'when its bucket cannot be read',
      () => ['s3://backups/', [], { env: SOME_CREDENTIALS }],
      /s3:\/\/backups\/ cannot be read: .*ECONNREFUSED/,
    ],
    [
      'under a seal that is not there',
      () => [snapshot('openbao-transit'), ['--project', fileWith(MAY_BE_EMPTY)]],
      /the snapshot needs version 1 of a transit key, .* setting key_name .* is missing\.\n {2}Name the configuration of your servers with --vault-config FILE/,
    ],
    ['without gzip', () => [backup, [], { env: { PATH: '/nowhere' } }], /gzip is missing/],
    [
      'when it is encrypted',
      () => [fileWith('age-encryption.org/v1\n')],
      /\S+a\.snap is encrypted with age; give its identity file with --identity-fd 4 4< FILE/,
    ],
  ])('%s', async (_, call, why) => {
    const { stdout, stderr, status } = await testSnapshot(...call())
    expect(stdout + stderr).toMatch(new RegExp(`[Nn]ot tested, because ${why.source}`))
    expect(stdout + stderr).not.toContain('FAILED')
    expect(status).toBe(2)
  })
})

const MAY_BE_EMPTY = 'objectives: { rto: 1h, rpo: 1h }\nbackups: { expect: { secrets: 0 } }'

const SOME_CREDENTIALS = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' }

test.each<[string, readonly string[], RegExp]>([
  ['a place that is not there', ['/nowhere'], /^there is no file or folder \/nowhere$/],
  [
    'an address of another kind',
    ['sftp://backups'],
    /pipe the file: COMMAND \| vault-drill snapshot test -$/,
  ],
  ['a procedure that is not there', [backup, '--procedure', 'nowhere.md'], /nowhere\.md/],
])('%s is a usage error', async (_, [file = '', ...options], sentence) => {
  const { stderr, status } = await testSnapshot(file, options)
  expect(stderr.trim()).toMatch(sentence)
  expect(status).toBe(64)
})

describe('--metrics', () => {
  const encrypted = () => fileWith('age-encryption.org/v1\n')
  const damaged = () => fileWith(readFileSync(backup).subarray(0, 15_000))

  test.each<[string, () => string, string]>([
    ['a damaged backup', damaged, 'failed'],
    ['an empty folder', newFolder, 'failed'],
    ['an encrypted backup', encrypted, 'inconclusive'],
    ['a wrong location', () => '/nowhere', 'error'],
  ])('replaces the last result after %s', async (_, create, result) => {
    const [location, metrics] = [create(), fileWith('the last result')]
    await testSnapshot(location, ['--metrics', metrics])
    expect(readFileSync(metrics, 'utf8').match(/^[^#].* 1$|the last/gm)).toEqual([
      `vault_drill_result{scenario="snapshot-test",location="${location}",result="${result}"} 1`,
    ])
  })

  test.each<[string, () => string, number, RegExp]>([
    ['a damaged backup', damaged, 1, /^FAILED/m],
    ['an encrypted backup', encrypted, 2, /is encrypted with age/],
  ])('does not hide %s when the Pushgateway is down', async (_, create, status, says) => {
    const ended = await testSnapshot(create(), ['--metrics', 'http://127.0.0.1:2/metrics/job/a'])
    expect(ended.stdout + ended.stderr).toMatch(says)
    expect(ended.stderr).toContain('the metrics were not published')
    expect(ended.status).toBe(status)
  })
})

test("without a location, it tests the project's, and never the example bucket", async () => {
  const backups = join(fileWith(''), '..')
  const project = join(newFolder(), 'vault-drill.yaml')
  const testProject = (more: string) => {
    writeFileSync(project, `objectives: { rto: 10min, rpo: 1h }\n${more}`)
    return callDrill(['snapshot', 'test', '--project', project, '--out', newFolder()], NO_AWS)
  }
  expect(await testProject(`backups: { location: ${backups} }`)).toMatchObject({
    status: 1,
    stdout: expect.stringContaining(`FAILED ${backups}/a.snap`),
  })
  expect(await testProject('')).toMatchObject({
    status: 64,
    stderr: expect.stringContaining('Set backups.location'),
  })
})

test("it never reads the bucket of the checkout's project, which may be a stranger's", async () => {
  const project = join(import.meta.dirname, '../..')
  const args = ['snapshot', 'test', '--project', project, '--out', newFolder()]
  expect(await callDrill(args, NO_AWS)).toMatchObject({
    status: 64,
    stderr: expect.stringContaining('is only an example'),
  })
})

test('a snapshot test leaves a record that can be signed, verified, and found again', async () => {
  const folder = newFolder()
  const cut = fileWith(readFileSync(backup).subarray(0, 15_000))
  const call = (...args: readonly string[]) => callDrill(args)
  const key = join(folder, 'key')
  spawnSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  writeFileSync(join(folder, 'signers'), `ada@example.com ${readFileSync(`${key}.pub`, 'utf8')}`)
  expect((await call('snapshot', 'test', cut, '--out', join(folder, 'reports'))).status).toBe(1)

  const run = join(folder, 'reports/latest')
  const report = readFileSync(join(run, 'report.html'), 'utf8')
  expect(report).toContain('it is a snapshot that is truncated')
  expect(report).toContain(cut)
  expect(report).toContain(userInfo().username)
  const signed = await call(
    'evidence',
    'sign',
    run,
    '--key',
    key,
    '--operator',
    'Ada Lovelace <ada@example.com>',
  )
  expect(signed.stderr).toBe('')
  const verified = await call('evidence', 'verify', run, '--signers', join(folder, 'signers'))
  expect(verified.stdout).toContain('ada@example.com (verified) has signed as operator')
  expect(verified.status).toBe(0)
  expect(readFileSync(join(run, 'report.html'), 'utf8')).toContain('The backup cannot be restored')
  const { stdout } = await call('history', 'snapshot-test', '--from', join(folder, 'reports'))
  expect(stdout).toMatch(/^snapshot-test +\S+ +0\/1 passed/m)
})

test('a snapshot with another seal than the project is refused before a key is read', async () => {
  const project = join(newFolder(), 'vault-drill.yaml')
  writeFileSync(project, 'objectives: { rto: 1h, rpo: 1h }\nserver: { seal: shamir }')
  const options = ['--project', project, '--binary', 'vault', '--token-fd', '99999']
  const { stdout, status } = await testSnapshot(snapshot('vault-awskms'), options)
  expect(stdout).toContain('the snapshot has the seal "awskms", but server.seal has "shamir"')
  expect(stdout).not.toContain('99999 cannot be read')
  expect(status).toBe(2)
})

test('a test with --binary loads no package of the drills', () => {
  const { stdout, packages } = listLoaded(['snapshot', 'test', backup, '--binary', 'vault'])
  expect(stdout).toContain('report.html')
  expect(packages.join(' ')).toMatchInlineSnapshot(
    `"@exodus b4a chalk commander events-universal fast-fifo fast-string-truncated-width fast-string-width fast-wrap-ansi fastest-levenshtein parse-duration pend streamx tar-stream text-decoder yaml yauzl zod"`,
  )
})
