import { expect, test } from 'vitest'
import { hours } from '../../lib/time.ts'
import { checkRetention, describeJob } from './backup-job.decide.ts'

const name = (days: number) => `raft/${String(days).padStart(8, '0')}.snap`
const history = [365, 91, 89, 30, 1].map((days) => ({ path: name(days), ageMs: hours(24 * days) }))

test.each([
  ['keeps everything', [365, 91, 89, 30, 1], 'not-checked'],
  ['deletes what is older than 90 days', [89, 30, 1], 'met'],
  ['thins the history out', [89, 1], 'met'],
  ['keeps only 30 days', [30, 1], 'missed'],
  ['deletes all older backups', [], 'missed'],
])('with a retention of 90 days, a job that %s', (_, kept, outcome) => {
  const check = checkRetention(history, kept.map(name), hours(24 * 90))
  expect(check).toMatchObject({ outcome })
})

test('a backup that the job has archived is not deleted', () => {
  const archived = history.map(({ path }) => `${path.replace('raft/', 'old/')}.gz`)
  expect(checkRetention(history, archived, hours(24 * 90))).toMatchObject({
    saw: expect.stringContaining('deleted none'),
  })
})

test('a retention is not checked without a history', () => {
  expect(checkRetention([], ['latest.snap'], hours(1))).toMatchObject({ outcome: 'not-checked' })
})

test('without a retention, deletions are named and not judged', () => {
  expect(checkRetention(history, [], undefined)).toMatchObject({ outcome: 'not-checked' })
})

const request = { server: 'Vault', atMs: 0, isWrite: false, name: 'read sys/storage/raft/snapshot' }
const job = { begunMs: Date.parse('2026-01-01T10:00:00Z'), stored: [], nodes: ['vault-1'] }
const issued = (time: string) => ({ token_ttl: 60, token_issue_time: `2026-01-01T${time}Z` })

test.each([
  ['its own token', 'job', true],
  ['the token of an application', 'shop', false],
])('whether a renewal of %s counts', (_, accessor, isRenewed) => {
  const requests = [
    { ...request, caller: { ...issued('09:59:50'), accessor: 'job' } },
    { ...request, name: 'write auth/token/renew-self', caller: { accessor } },
  ]
  expect(describeJob({ ...job, requests })).toMatchObject({ isRenewed })
})

test.each([
  ['the root token', { policies: ['root'] }, { hasRootToken: true }],
  ['an older token', issued('09:59:50'), { tokenTtlMs: 60_000, isRenewed: false }],
  ['a token from its own login', issued('10:00:00'), {}],
])('a job with %s', (_, caller, facts) => {
  expect(describeJob({ ...job, requests: [{ ...request, caller }] })).toEqual({
    type: 'backup-job',
    hasRootToken: false,
    isOnlyOnNodes: false,
    ...facts,
  })
})

test.each([
  [['vault-1:/a.snap'], true],
  [['vault-1:/a.snap', 's3://a/a.snap'], false],
])('whether %j lies only on the nodes', (stored, isOnlyOnNodes) => {
  expect(describeJob({ ...job, requests: [], stored })).toMatchObject({ isOnlyOnNodes })
})
