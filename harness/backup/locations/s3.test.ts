import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { datedSnapshot } from '../../../tests/support/dated-snapshot.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { type StoredObject, startS3Mock, type Trouble } from '../../../tests/support/s3-mock.ts'
import { NOT_RECORDED } from '../../lib/foreign-text.ts'
import { hours, minutes } from '../../lib/time.ts'

const ENVIRONMENT = {
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_REGION: 'us-east-1',
  DOCKER_HOST: 'unix:///nowhere',
}

/** One backup a day for 32 days, the oldest first. */
const DAILY = Array.from({ length: 32 }, (_, i): StoredObject => {
  const at = Date.now() - minutes(10) - hours(24 * (31 - i))
  return { key: `vault-${100 + i}.snap`, body: datedSnapshot(at, 'openbao-shamir'), at }
})

const GLACIER = { storageClass: 'GLACIER', isArchived: true }
const TIERED = { storageClass: 'INTELLIGENT_TIERING', isArchived: true }

/** Changes all backups but the newest ones. */
const exceptNewest = (kept: number, change: Partial<StoredObject>) =>
  DAILY.map((each, i) => (i < DAILY.length - kept ? { ...each, ...change } : each))

async function call(args: readonly string[], ...bucket: Parameters<typeof startS3Mock>) {
  using s3 = await startS3Mock(...bucket)
  const [project, out] = [join(newFolder(), 'vault-drill.yaml'), newFolder()]
  const backups = { location: 's3://ours/', endpoint: s3.endpoint, retention: '30d' }
  writeFileSync(project, JSON.stringify({ objectives: { rto: '1h', rpo: '25h' }, backups }))
  const command = ['snapshot', ...args, '--project', project, '--out', out]
  const { status, stdout, stderr } = await callDrill(command, ENVIRONMENT)
  const printed = `${stdout}${stderr}`.replaceAll(/\s+/g, ' ')
  return { status, printed, out, downloaded: s3.downloaded }
}

test.for<[string, readonly StoredObject[], number, string]>([
  ['has several pages', DAILY, 0, '0 of 7 files bad'],
  ['moves old backups to Glacier', exceptNewest(3, GLACIER), 0, 'Retention 31 days'],
  ['archives them by Intelligent-Tiering', exceptNewest(3, TIERED), 0, 'Retention 31 days'],
  ['has instant retrieval', exceptNewest(0, { storageClass: 'GLACIER_IR' }), 0, 'PASSED'],
  ['archives all', exceptNewest(0, GLACIER), 1, 'vault-131.snap, is archived (GLACIER)'],
  ['holds only archives', exceptNewest(0, GLACIER), 1, 'is archived, and was not read'],
  ['tiers all', exceptNewest(0, TIERED), 1, 'is archived (InvalidObjectState)'],
  [
    'has archived error texts',
    exceptNewest(10, GLACIER).map((each) =>
      each.isArchived ? { ...each, body: Buffer.from(each.key) } : each,
    ),
    2,
    'less than half as large',
  ],
  ['has pages of delete markers', exceptNewest(5, { isDeleted: true }), 1, 'deleted too early'],
  ['has only delete markers', exceptNewest(0, { isDeleted: true }), 1, 'no valid snapshot'],
])('snapshot rpo judges a bucket that %s', async ([, objects, status, text]) => {
  const found = await call(['rpo'], objects)
  expect(found).toMatchObject({ status, printed: expect.stringContaining(text) })
  const inGlacier = objects.filter(({ storageClass }) => storageClass === 'GLACIER')
  expect(inGlacier.filter(({ key }) => found.downloaded.has(key))).toEqual([])
})

const NO_DECRYPT: Trouble = [403, 'AccessDenied', 'hunter2 may not perform: kms:Decrypt on a key']

test.for<[string, 'objects' | 'listing', Trouble, string]>([
  [
    'denies kms:Decrypt',
    'objects',
    NO_DECRYPT,
    'AccessDenied (HTTP 403). These credentials lack kms:Decrypt',
  ],
  ['has a disabled key', 'objects', [400, 'KMS.DisabledException'], 'KMS.DisabledException'],
  ['has just deleted its objects', 'objects', [404, 'NoSuchKey'], 'NoSuchKey'],
  ['sends empty objects', 'objects', 'empty', 'EmptyResponse'],
  ['sends an empty listing', 'listing', 'empty', 'EmptyResponse'],
  ['refuses the token', 'listing', [400, 'ExpiredToken', 'hunter2'], 'ExpiredToken (HTTP 400)'],
])('a bucket that %s is not judged, and shows the code', async ([, what, trouble, text]) => {
  const findTrouble = (key: string) => (key === '') === (what === 'listing') && trouble
  for (const command of ['rpo', 'test']) {
    const { status, printed } = await call([command], DAILY, findTrouble)
    expect({ status, printed }).toEqual({ status: 2, printed: expect.stringContaining(text) })
    expect(printed).not.toContain(NOT_RECORDED)
    expect(printed).not.toContain('hunter2')
  }
})

test('throttling for longer than the SDK waits does not change the result', async () => {
  const findTrouble = (key: string, attempt: number) =>
    key === 'vault-131.snap' && attempt <= 2 && ([503, 'SlowDown'] as const)
  expect(await call(['rpo'], DAILY, findTrouble)).toMatchObject({ status: 0 })
})

test.for([GLACIER, TIERED])('snapshot test fails if all is in $storageClass', async (change) => {
  const printed = expect.stringMatching(/FAILED \S+vault-131.snap.* is archived \(/)
  expect(await call(['test'], exceptNewest(0, change))).toMatchObject({ status: 1, printed })
})

test.for([GLACIER, TIERED])('--random avoids the backups in $storageClass', async (change) => {
  const { out } = await call(['test', '--random'], exceptNewest(2, change))
  const { backup } = JSON.parse(readFileSync(join(out, 'latest/snapshot-test/plan.json'), 'utf8'))
  expect(backup.name).toBe('s3://ours/vault-130.snap')
  const { status, printed } = await call(['test', '--random'], exceptNewest(1, change))
  expect({ status, printed }).toEqual({ status: 2, printed: expect.stringContaining('all 31 are') })
})
