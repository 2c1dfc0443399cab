import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import {
  CreateBucketCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectLockConfigurationCommand,
} from '@aws-sdk/client-s3'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { datedSnapshot } from '../../tests/support/dated-snapshot.ts'
import { type Store, startS3 } from '../../tests/support/store-emulators.ts'
import { createS3Client } from '../cluster/aws/aws.ts'
import { minutes } from '../lib/time.ts'

/** 90 days of half-hourly backups. File 0 is the newest. */
const FILES = 4320
const newest = Date.now()
const timeOf = (i: number) => newest - i * minutes(30)

const stack = new AsyncDisposableStack()
const folder = mkdtempSync(join(tmpdir(), 'rpo-'))
const project = join(folder, 'vault-drill.yaml')
let store: Store

async function upload(files: readonly number[], contentOf: (i: number) => Buffer): Promise<void> {
  using s3 = await createS3Client(store.endpoint)
  const queue = files.values()
  const work = async () => {
    for (const i of queue) {
      const object = { Bucket: 'backups', Key: `vault-${FILES - i}.snap`, Body: contentOf(i) }
      await s3.send(new PutObjectCommand(object))
    }
  }
  await Promise.all([work(), work()])
}

const good = (i: number) => datedSnapshot(timeOf(i))

beforeAll(async () => {
  store = await startS3(stack)
  const backups = `{ location: "${store.url}/", retention: 90d }`
  writeFileSync(project, `objectives: { rto: 30min, rpo: 1h }\nbackups: ${backups}\n`)
  await upload([...Array(FILES).keys()], good)
}, minutes(10))

afterAll(async () => {
  await stack.disposeAsync()
  rmSync(folder, { recursive: true })
})

/**
 * Measures through a proxy that counts the downloads.
 * @param isOnSchedule S3 cannot backdate an upload, so the proxy changes the times of the listing
 */
async function measure(isOnSchedule: boolean, period = '90d') {
  const requests = { full: 0, ranged: 0 }
  const proxy = createServer(({ url = '', method, headers }, response) => {
    const isListing = url.includes('list-type=')
    const isAboutBucket = /\?(versioning|object-lock)\b/.test(url)
    if (!isListing && !isAboutBucket) requests[headers.range === undefined ? 'full' : 'ranged']++
    request(`${store.endpoint}${url}`, { method, headers }, async (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers)
      if (isListing && isOnSchedule) response.end(backdate(await text(answer)))
      else answer.pipe(response)
    }).end()
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => proxy.close().closeAllConnections())
  const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const options = ['--period', period, '--endpoint', endpoint, '--project', project, '--json']
  const { status, stdout } = await callDrill(['snapshot', 'rpo', ...options, '--out', folder], {
    ...store.env,
    AWS_PROFILE: undefined,
  })
  const { reasons, downloads, because, protection } = JSON.parse(stdout)
  // A file that is smaller than the range is requested without one.
  expect(downloads.full + downloads.ranged).toBe(requests.full + requests.ranged)
  return { status, reasons, because, protection, ...requests }
}

/** Keeps the length of the text. */
const backdate = (listing: string): string =>
  listing.replace(
    /(vault-(\d+)\.snap<\/Key>.*?<LastModified>).{19}/g,
    (_, before, number) => before + new Date(timeOf(FILES - number)).toISOString().slice(0, 19),
  )

test('4,320 snapshots that were uploaded on schedule take few downloads', async () => {
  const { ranged, ...measured } = await measure(true)
  expect(measured).toMatchObject({ status: 0, full: 2 })
  expect(measured.protection).toEqual({
    primary: { versioning: 'disabled', objectLock: 'disabled' },
  })
  expect(ranged).toBeLessThan(150)
})

test('in a bucket that was copied just now, each header is read once', async () => {
  expect(await measure(false)).toMatchObject({ status: 0, full: 2, ranged: FILES })
})

test.each<[string, string, (i: number) => Buffer]>([
  ['repeated-upload', 'copies of one file', () => good(1003)],
  ['truncated-file', 'cut files', (i) => good(i).subarray(0, 9000 + i)],
  ['not-a-snapshot', 'error texts', (i) => Buffer.from(`Error ${i}: permission denied`)],
])('it fails with %s when %s fill three places', async (reason, _, contentOf) => {
  const places = [1000, 1001, 1002]
  onTestFinished(() => upload(places, good))
  await upload(places, contentOf)
  const { status, reasons } = await measure(true)
  expect({ status, reason: reasons[0] }).toEqual({ status: 1, reason })
})

test('error texts before the period do not keep the retention', async () => {
  const places = Array.from({ length: 60 }, (_, i) => FILES - 1 - i)
  onTestFinished(() => upload(places, good))
  await upload(places, (i) => Buffer.from('permission denied'.padEnd(i, '.')))
  expect(await measure(true, '7d')).toMatchObject({ status: 1, reasons: ['short-retention'] })
})

type Settings = {
  readonly versioning?: 'Enabled' | 'Suspended'
  readonly isLocked?: true
  readonly retention?: { readonly Mode: 'COMPLIANCE'; readonly Days: number }
}

/** Creates a bucket with one new snapshot. */
async function createBucket(Bucket: string, { versioning, isLocked, retention }: Settings) {
  using s3 = await createS3Client(store.endpoint)
  await s3.send(new CreateBucketCommand({ Bucket, ObjectLockEnabledForBucket: isLocked }))
  if (versioning) {
    const VersioningConfiguration = { Status: versioning }
    await s3.send(new PutBucketVersioningCommand({ Bucket, VersioningConfiguration }))
  }
  if (retention) {
    const Rule = { DefaultRetention: retention }
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const
    await s3.send(new PutObjectLockConfigurationCommand({ Bucket, ObjectLockConfiguration }))
  }
  await s3.send(new PutObjectCommand({ Bucket, Key: 'raft/vault-1.snap', Body: good(0) }))
}

test.each<[string, Settings, string]>([
  ['plain', {}, 'versioning is not enabled; Object Lock is not enabled'],
  ['versioned', { versioning: 'Enabled' }, 'versioning is enabled; Object Lock is not enabled'],
  ['paused', { versioning: 'Suspended' }, 'versioning is suspended; Object Lock is not enabled'],
  [
    'lockable',
    { isLocked: true },
    'versioning is enabled; Object Lock is enabled, without a default retention',
  ],
  [
    'locked',
    { isLocked: true, retention: { Mode: 'COMPLIANCE', Days: 30 } },
    'versioning is enabled; Object Lock is enabled, with a default retention of 30 days in compliance mode',
  ],
])('a %s bucket passes, and its protection is stated', async (name, settings, says) => {
  await createBucket(name, settings)
  await createBucket(`${name}-copy`, { versioning: 'Enabled' })
  const own = join(folder, `${name}.yaml`)
  const backups = { location: `s3://${name}/raft/`, copy: `s3://${name}-copy/raft/` }
  writeFileSync(own, JSON.stringify({ objectives: { rto: '1h', rpo: '1h' }, backups }))
  const options = ['--endpoint', store.endpoint, '--project', own, '--out', join(folder, name)]
  const env = { ...store.env, AWS_PROFILE: undefined }
  const { status, stdout } = await callDrill(['snapshot', 'rpo', ...options], env)
  const report = readFileSync(join(folder, name, 'latest/report.html'), 'utf8')
  for (const output of [stdout, report]) {
    expect(output).toContain(`${backups.location}: ${says}`)
    expect(output).toContain(`${backups.copy}: versioning is enabled; Object Lock is not enabled`)
  }
  expect(status, stdout).toBe(0)
})

const refuse = (status: number, code: string) => (response: ServerResponse) =>
  response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`)

// LocalStack does not enforce IAM policies, so a proxy gives these responses.
test.each<[string, RegExp, (response: ServerResponse) => unknown, string]>([
  [
    'denies-versioning',
    /\?versioning/,
    refuse(403, 'AccessDenied'),
    'versioning is unknown, because these credentials may not ask (s3:GetBucketVersioning); Object Lock is enabled',
  ],
  [
    'denies-lock',
    /\?object-lock/,
    refuse(403, 'AccessDenied'),
    'versioning is enabled; Object Lock is unknown, because these credentials may not ask (s3:GetBucketObjectLockConfiguration)',
  ],
  [
    'implements-neither',
    /\?(versioning|object-lock)/,
    refuse(501, 'NotImplemented'),
    'versioning is unknown, because the store does not implement the request; Object Lock is unknown, because the store does not',
  ],
  [
    'sends-no-xml',
    /\?object-lock/,
    (response) => response.end('<<'),
    'Object Lock is unknown, because the store gave no usable response',
  ],
  [
    'never-responds',
    /\?versioning/,
    () => {},
    'versioning is unknown, because the store gave no usable response; Object Lock is enabled',
  ],
])(
  'a store that %s passes, and the result says what is unknown',
  async (name, question, respond, says) => {
    await createBucket(name, { isLocked: true })
    const proxy = createServer(({ url = '', method, headers }, response) => {
      if (question.test(url)) return void respond(response)
      request(`${store.endpoint}${url}`, { method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      ).end()
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => proxy.close().closeAllConnections())
    const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
    const options = ['--endpoint', endpoint, '--project', project, '--out', join(folder, name)]
    const env = { ...store.env, AWS_PROFILE: undefined }
    const { status, stdout } = await callDrill(
      ['snapshot', 'rpo', `s3://${name}/`, ...options],
      env,
    )
    expect(stdout).toContain(says)
    expect(status, stdout).toBe(0)
  },
)
