import { expect, test } from 'vitest'
import type { LoggedRequest } from '../../../cluster/aws/aws.ts'
import { findLastingWrites } from './writes.decide.ts'

const QUOTA = 'sys/quotas/rate-limit/a'
const ROLE = 'auth/apps/role/shop'
const ROOT = { policies: ['root'], accessor: 'hmac-1', client_token: 'hmac-2' }

type Request = string | (Partial<LoggedRequest> & { name: string })

async function find(requests: readonly Request[], stored: Record<string, string>) {
  const logged = requests.map((each) => ({
    ...{ server: 'Vault', atMs: 0, isWrite: true },
    ...(typeof each === 'string' ? { name: each } : each),
  }))
  const changes = await findLastingWrites(logged, {
    kvMounts: ['secret/'],
    entries: [ROLE],
    read: async (path) => stored[path],
    listEarlier: (path) => (path === ROLE ? ['old'] : []),
  })
  return changes.map(({ verb, part }) => `${verb} ${part}`)
}

const CREATE = { name: 'write auth/token/create', created: ROOT }

test.each<[string, Request[], Record<string, string>, string?]>([
  ['a login', [{ name: 'write auth/a/login', created: {} }], { 'auth/a/login': 'an error' }],
  ['a quota that stays', [`write ${QUOTA}`], { [QUOTA]: 'new' }, 'changes settings'],
  ['a quota that is removed again', [`write ${QUOTA}`, `delete ${QUOTA}`], {}],
  ['a deleted quota', [`delete ${QUOTA}`], {}, 'removes settings'],
  ['a refused write', [{ name: `write ${QUOTA}`, error: 'denied' }], { [QUOTA]: 'new' }],
  ['a role with another value', [`write ${ROLE}`], { [ROLE]: 'new' }, 'changes settings'],
  ['a role that is applied again', [`write ${ROLE}`], { [ROLE]: 'old' }],
  ['a KV setting', ['write secret/config'], { 'secret/config': 'new' }, 'changes settings'],
  ['a rekey', ['write sys/rotate/recovery/init'], { 'sys/rotate/recovery/init': 'new' }],
  ['a tag', [{ server: 'AWS', name: 'PutObjectTagging s3://a/b' }], {}],
  ['a login', ['write auth/apps/login'], {}],
  ['a smoke test', ['write secret/data/smoke'], { 'secret/data/smoke': 'new' }],
  [
    'a write before a restore',
    [`write ${ROLE}`, 'write sys/storage/raft/snapshot'],
    { [ROLE]: 'a' },
  ],
  ['a root token', [CREATE], {}, 'adds root-tokens'],
  ['a revoked root token', [CREATE, { name: 'write auth/token/revoke', revokes: 'hmac-2' }], {}],
  ['a root token that expires', [{ ...CREATE, created: { ...ROOT, token_ttl: 60 } }], {}],
  ['an upload', [{ server: 'AWS', name: 'PutObject s3://a/b' }], {}],
  [
    'a lifecycle rule',
    [{ server: 'AWS', name: 'PutBucketLifecycle s3://a' }],
    {},
    'changes settings',
  ],
])('the lasting change of %s', async (...[, requests, stored, change]) => {
  expect(await find(requests, stored)).toEqual(change ? [change] : [])
})
