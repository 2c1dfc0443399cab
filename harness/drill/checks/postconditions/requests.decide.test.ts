import { expect, test } from 'vitest'
import { noWriteRefused, parseAuditLog } from './requests.decide.ts'

const rules = { declared: ['CreateBucket s3://acme*'], hasOtherClients: false }
const write = (atMs: number, name: string, error = '') => ({
  server: 'AWS',
  atMs,
  name,
  isWrite: true,
  error,
})
const refused = write(2, 'PutObject s3://a/1', 'NoSuchBucket')

test.each([
  ['is never repeated', []],
  ['has succeeded only earlier', [write(1, refused.name)]],
  ['is followed by a write to another bucket', [write(3, 'PutObject s3://b/1')]],
  ['is refused again', [write(3, refused.name, 'SlowDown')]],
])('a refused write that %s fails the procedure', (_, others) => {
  expect(() => noWriteRefused([refused, ...others], rules)).toThrow(
    'AWS refused "PutObject s3://a/1" (NoSuchBucket)',
  )
})

test.each([
  ['succeeded later', [refused, write(3, refused.name)]],
  ['a read', [{ ...refused, isWrite: false }]],
  [
    'the root token has no lease',
    [
      {
        ...write(1, 'write auth/token/renew-self', 'invalid request'),
        caller: { policies: ['root'] },
      },
    ],
  ],
  ['declared', [write(1, 'CreateBucket s3://acme-backups', 'BucketAlreadyOwnedByYou')]],
])('a refusal is only listed as "%s"', (excuse, requests) => {
  expect(noWriteRefused(requests, rules)).toContain(`; ${excuse})`)
})

test('a refusal is only listed if it lies within a negated command', () => {
  expect(noWriteRefused([refused], rules, [{ from: 2.4, to: 3 }])).toContain('negated with !')
  expect(() => noWriteRefused([refused], rules, [{ from: 3, to: 4 }])).toThrow('AWS refused')
})

const entry = (
  path: string,
  rest: object = { error: '1 error occurred:\n\t* permission denied\n\n' },
) =>
  JSON.stringify({ time: '2026-01-01T00:00:00Z', request: { operation: 'update', path }, ...rest })
const log = [
  `2026-01-01T00:00:00Z stdout F ${entry('sys/rotate')}`,
  entry('auth/approle/login', { response: { data: { error: 'hmac-sha256:ab' } } }),
  entry('secret/data/vault-drill/journal/1'),
  entry('secret/data/vault-drill/canary'),
  '{"time":{"cut":1}',
].join('\n')

test("an audit log gives the refusals, without those of the drill's clients", () => {
  expect(parseAuditLog(log, rules)).toMatchObject([
    { name: 'write sys/rotate', error: 'permission denied', isWrite: true },
    { name: 'write auth/approle/login', error: 'invalid request' },
  ])
})

test('a request that an application may have sent is not held against the procedure', () => {
  expect(parseAuditLog(log, { ...rules, hasOtherClients: true })).toMatchObject([
    { name: 'write sys/rotate' },
  ])
})

test('a sync to a missing bucket fails the procedure, unless the bucket is then created', () => {
  const listing = { ...write(1, 'ListObjectsV2 s3://a', 'NoSuchBucket'), isWrite: false }
  expect(() => noWriteRefused([listing], rules)).toThrow('ListObjectsV2')
  expect(noWriteRefused([listing, write(2, 'CreateBucket s3://a')], rules)).toContain('later')
})
