import { execFileSync, spawn } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { startOneServer } from '../../../tests/support/one-server.ts'
import {
  type Store,
  startAzure,
  startGcs,
  startS3,
} from '../../../tests/support/store-emulators.ts'
import { chooseBackup } from '../choose-backup.ts'
import { listLocation } from './locations.ts'

const folder = mkdtempSync(join(tmpdir(), 'locations-'))
const at = (name: string) => join(folder, name)
afterAll(() => rmSync(folder, { recursive: true }))

const PASSPHRASE = 'correct horse battery'
const LONG_AGO = new Date('2020-01-01')

beforeAll(async () => {
  await using server = await startOneServer()
  await server.api.call('POST', 'sys/mounts/secret', { body: { type: 'kv' } })
  await server.api.call('PUT', 'secret/app', { body: { password: 'example' } })
  await server.save(at('vault.snap'))
  utimesSync(at('vault.snap'), LONG_AGO, LONG_AGO)
  writeFileSync(at('shares'), server.shares.map((share) => share.reveal()).join('\n'))
  writeFileSync(at('passphrase'), `${PASSPHRASE}\n`)
  const how = ['--batch', '--no-symkey-cache', '--passphrase-file', at('passphrase'), '--symmetric']
  execFileSync('gpg', [...how, at('vault.snap')])
  // Long enough that it is known as a snapshot before its end is reached.
  const input = Buffer.concat([readFileSync(at('vault.snap')), randomBytes(500_000)])
  const packed = execFileSync('gzip', { input })
  writeFileSync(at('cut.snap.gz'), packed.subarray(0, packed.length - 100))
})

/** Runs `vault-drill snapshot test` with the key shares, and the passphrase as file descriptor 4. */
async function testSnapshot(args: readonly string[], env: Store['env']) {
  const out = mkdtempSync(at('reports-'))
  const cli = [process.execPath, join(import.meta.dirname, '../../cli.ts'), 'snapshot', 'test']
  const script = 'exec "$@" --shares-fd 3 3< shares 4< passphrase 2>&1'
  const child = spawn('sh', ['-c', script, 'sh', ...cli, ...args, '--out', out], {
    cwd: folder,
    env: { ...process.env, ...env },
  })
  const [said, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'close')])
  const record = globSync(join(out, '**/*.*')).map((path) => readFileSync(path, 'utf8'))
  return { said, exitCode, record: record.join('\n') }
}

function setEnvironment(env: Store['env']): void {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
}

describe.each([
  ['S3', startS3, 'aws configure export-credentials'],
  ['GCS', startGcs, 'gcloud auth application-default login'],
  ['Azure Blob Storage', startAzure, 'az login'],
])('in %s', (_, start, hint) => {
  const stack = new AsyncDisposableStack()
  let store: Store
  beforeAll(async () => {
    store = await start(stack)
    await store.upload(at('vault.snap'), 'plain/12/vault.snap')
    await store.upload(at('vault.snap'), 'plain-staging/vault.snap')
    await store.upload(at('vault.snap.gpg'), 'encrypted/vault.snap.gpg')
    await store.upload(at('cut.snap.gz'), 'cut/vault.snap.gz')
  })
  afterAll(() => stack.disposeAsync())

  test("an encrypted backup at the project's location passes, and no secret is recorded", async () => {
    const backups = { location: `${store.url}/encrypted/`, endpoint: store.endpoint }
    writeFileSync(
      at('project.yaml'),
      JSON.stringify({ objectives: { rto: '1h', rpo: '1h' }, backups }),
    )
    const args = ['--project', 'project.yaml', '--passphrase-fd', '4']
    const { said, exitCode, record } = await testSnapshot(args, store.env)
    expect(exitCode, said).toBe(0)
    expect(record).toContain(`${store.url}/encrypted/vault.snap.gpg`)
    for (const secret of [PASSPHRASE, store.env.AZURE_STORAGE_KEY ?? PASSPHRASE]) {
      expect(said + record).not.toContain(secret)
    }
  })

  test.each(['plain/', 'plain', 'plain/12/vault.snap'])(
    '%s is listed with its size, digest and time',
    async (path) => {
      setEnvironment(store.env)
      const content = readFileSync(at('vault.snap'))
      const sources = await listLocation(`${store.url}/${path}`, store)
      const name = `${store.url}/plain/12/vault.snap`
      expect(sources).toMatchObject([{ name, bytes: content.length, digest: hash('md5', content) }])
      // Only GCS reports the time that the uploader has stored: see docs/reference/locations.md.
      expect(sources[0]?.at === Number(LONG_AGO)).toBe(start === startGcs)
    },
  )

  test('the first bytes are read alone', async () => {
    setEnvironment(store.env)
    const sources = await listLocation(`${store.url}/plain/`, store)
    const heads = sources.map(async ({ open }) => buffer(await open({ firstBytes: 100 })))
    expect(await Promise.all(heads)).toEqual([readFileSync(at('vault.snap')).subarray(0, 100)])
  })

  test('a packed backup that was truncated is damaged', async () => {
    setEnvironment(store.env)
    const { snapshot } = await chooseBackup(`${store.url}/cut/`, folder, store)
    expect(snapshot.problem).toMatch(/truncated/)
  })

  test.each([
    [
      'a bucket that does not exist',
      `NoSuchBucket.*Check the name of the bucket|not (exist|found).*${hint}`,
      () => [`${store.url}-gone/`, '--endpoint', store.endpoint],
    ],
    [
      'a store that is down',
      `(refused|REFUSED).*${hint}`,
      () => [`${store.url}/`, '--endpoint', 'http://127.0.0.1:2/acme'],
    ],
  ])('%s is not tested, and the message names the way out', async (_, why, args) => {
    const { stderr, status } = await callDrill(['snapshot', 'inspect', ...args()], store.env)
    expect(stderr).toMatch(new RegExp(`^${store.url}\\S+ cannot be read: .*(${why}).*\n$`))
    expect(status).toBe(2)
  })
})

describe('a SAS token', () => {
  const stack = new AsyncDisposableStack()
  let store: Awaited<ReturnType<typeof startAzure>>
  beforeAll(async () => {
    store = await startAzure(stack)
    await store.upload(at('vault.snap'), 'vault.snap')
  })
  afterAll(() => stack.disposeAsync())

  const inspect = (endpoint: string, AZURE_STORAGE_SAS_TOKEN: string) =>
    callDrill(['snapshot', 'inspect', store.url, '--endpoint', endpoint], {
      AZURE_STORAGE_SAS_TOKEN,
    })

  test('gives access', async () => {
    const { stdout, stderr } = await inspect(store.endpoint, `?${store.sasToken}`)
    expect(stdout, stderr).toContain('vault.snap: valid')
  })

  test.each([
    ['is refused', 'Auth', () => store.endpoint],
    ['cannot be sent', 'connection refused', () => 'http://127.0.0.1:2/acme'],
  ])('that %s is not printed', async (_, why, endpoint) => {
    const { stderr, status } = await inspect(
      endpoint(),
      store.sasToken.replace('sig=', 'sig=hunter2'),
    )
    expect(stderr).toMatch(new RegExp(`cannot be read: .*${why}`))
    expect(stderr).not.toContain('hunter2')
    expect(status).toBe(2)
  })
})
