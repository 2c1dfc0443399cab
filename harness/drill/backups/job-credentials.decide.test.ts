import { expect, test } from 'vitest'
import { hours } from '../../lib/time.ts'
import { createItem } from '../checks/store/item.ts'
import { classifyToken, findAppRole, measureSecretIds } from './job-credentials.decide.ts'

const ISSUED = '2026-01-01T10:00:00Z'
const token = {
  accessor: 'job',
  policies: ['default', 'backup'],
  token_ttl: 60,
  token_issue_time: ISSUED,
  metadata: { role_name: 'backup' },
}
const request = (name: string, caller = token) => ({
  server: 'Vault',
  atMs: 0,
  isWrite: true,
  name,
  caller,
})
const SNAPSHOT = request('read sys/storage/raft/snapshot')
const LOGIN = request('write auth/jobs/login')

test.each([
  ['logs in', [LOGIN], 'auth/jobs/role/backup'],
  [
    'logs in below a namespace',
    [request('write ops/auth/jobs/login')],
    'ops/auth/jobs/role/backup',
  ],
  [
    'runs beside the login of an application',
    [request(LOGIN.name, { ...token, accessor: 'shop' })],
    undefined,
  ],
])('the AppRole of a job that %s', (_, requests, role) => {
  expect(findAppRole([...requests, SNAPSHOT])).toEqual(role && { path: role, isReplaced: false })
})

test.each([
  [3600, hours(1)],
  [7200, undefined],
])('a job replaces its one-use secret ID, which lasts %i s, each hour', (ttl, ms) => {
  const role = findAppRole([LOGIN, request('write auth/jobs/role/backup/secret-id'), SNAPSHOT])
  const all = [{ secret_id_ttl: ttl, secret_id_num_uses: 1 }]
  expect(measureSecretIds(all, hours(1), role?.isReplaced ?? false)).toBe(ms)
})

test.each([
  ['a TTL', [[86_400, 0]], hours(24)],
  ['40 logins', [[0, 40]], hours(40)],
  ['both limits', [[86_400, 10]], hours(10)],
  ['no limit', [[0, 0]], undefined],
  [
    'a limit, beside one without',
    [
      [60, 0],
      [0, 0],
    ],
    undefined,
  ],
  ['no secret ID', [], undefined],
])('how long a role lasts whose secret ID has %s', (_, limits, ms) => {
  const all = limits.map(([ttl = 0, uses = 0]) => ({
    secret_id_ttl: ttl,
    secret_id_num_uses: uses,
  }))
  expect(measureSecretIds(all, hours(1), false)).toBe(ms)
})

const lease = (hasMaxTtl: boolean, laterMs = 300, policies = ['backup', 'default']) =>
  createItem({ issuedAt: Date.parse(ISSUED) + laterMs, token: { policies, hasMaxTtl } })

test.each([
  ['is not periodic', [lease(true), lease(false, 2000), lease(false, 300, ['shop'])], 'limited'],
  ['has a lease of the next second', [lease(true, 1100)], 'limited'],
  ['is periodic', [lease(false), lease(true, -1)], 'periodic'],
  ['has a periodic look-alike', [lease(true), lease(false)], 'periodic'],
  ["is from the job's first login", [lease(true, 1700)], 'from-login'],
  ['is not in the store', [], undefined],
])('the kind of a token that %s', (_, leases, kind) => {
  expect(
    classifyToken(token, Object.fromEntries(leases.entries()), Date.parse(ISSUED) + 1500),
  ).toBe(kind)
})
