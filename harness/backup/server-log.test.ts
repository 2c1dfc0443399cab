import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { omitForeign, removeMarks } from '../lib/foreign-text.ts'
import {
  keepLog,
  parseAuditCollectors,
  parseLastError,
  parseSealRefusal,
  parseSetupFailures,
  trackLoading,
} from './server-log.ts'

const START = '[INFO]  core: post-unseal setup starting'
const SERVES = '[INFO]  core: post-unseal setup complete'
const LOADED = '[INFO]  expiration: lease restore complete'
const RESTORE = '[INFO]  core: shutting down prior to restoring snapshot'
const SEALED = '[INFO]  core: marked as sealed'
const UNSEALED = '[INFO]  core: vault is unsealed'
const KEK = 'core: error performing key upgrades: error="error reloading shamir kek key"'
const LEASE = 'expiration: error restoring leases: error="failed to decode lease entry a/h1"'
const SETUP = 'core: raft snapshot restore failed postUnseal: error="failed to setup mount table"'
const REVOKE = '[ERROR] expiration: failed to revoke lease: lease_id=a error="connection refused"'

test.each([
  ['serves while it loads its leases', [START, SERVES], 'loading'],
  ['has loaded them before it serves', [START, LOADED, SERVES], 'loaded'],
  ['has loaded only its initial data', [START, LOADED, RESTORE, START, SERVES], 'loading'],
  ['needs the keys of the snapshot', [START, LOADED, RESTORE, SEALED], 'locked'],
  [
    'seals itself after it got those keys',
    [RESTORE, SEALED, UNSEALED, `[ERROR] ${KEK}`, SEALED],
    'sealed',
    KEK,
  ],
  [
    'starts as a standby after that error',
    [RESTORE, SEALED, UNSEALED, `[ERROR] ${KEK}`, START, SEALED],
    'sealed',
    KEK,
  ],
  ['has a mount with a misleading name', [START, `[INFO]  core: path=${LOADED}`], 'loading'],
  ['cannot revoke an expired lease', [START, REVOKE, LOADED], 'loaded'],
  [
    'has a damaged lease',
    [START, `[ERROR] ${LEASE}`, REVOKE, '[ERROR] core: shutting down', SEALED, LOADED],
    'sealed',
    LEASE,
  ],
  ['has a damaged mount table', [RESTORE, START, `[ERROR] ${SETUP}`, SEALED], 'sealed', SETUP],
  ['seals itself later', [START, LOADED, SEALED], 'sealed'],
])('the log shows a server that %s', (_, lines, phase, error?: string) => {
  const log = lines.map((line) => `2026-12-28T04:59:04.744Z ${line}`)
  expect(log.reduce(trackLoading, { phase: 'idle' })).toEqual({ phase, error })
})

test('what a server could not set up is named once', () => {
  const log = `2026-12-24T03:13:01.868Z [ERROR] core: failed to create mount entry: path=ldap/ error="plugin not found in the catalog: ldap"
2026-12-24T03:13:01.877Z [ERROR] core: failed to create credential entry: path=radius/ error="plugin not found in the catalog: radius"
2026-12-24T03:13:02.132Z [ERROR] core: failed to create mount entry: path=ldap/ error="plugin not found in the catalog: ldap"
2026-12-24T03:13:02.367Z [ERROR] core: unlocking HA lock failed: error="cannot find peer"`
  expect(parseSetupFailures(log).map(removeMarks)).toEqual([
    'secrets engine ldap/: plugin not found in the catalog: ldap',
    'auth method radius/: plugin not found in the catalog: radius',
  ])
})

test.each([
  [
    'the part that stopped it, when there is one',
    `[ERROR] core: failed to create audit entry: path=file/ error="unable to create new audit backend: file mode may not be executable: 0755"
[ERROR] core: post-unseal setup failed: error="failed to setup audit table"`,
    'audit device file/: file mode may not be executable: 0755',
  ],
  [
    'what the server says, when it names no part',
    '[ERROR] core: post-unseal setup failed: error="failed to load response wrapping policy: check-and-set parameter did not match"',
    'failed to load response wrapping policy: check-and-set parameter did not match',
  ],
])('a server that cannot become leader is explained by %s', (_, log, failure) => {
  expect(parseSetupFailures(log).map(removeMarks)).toEqual([failure])
})

test.each([
  [
    '[WARN]  failed to unseal core: error="fetching stored unseal keys failed: failed to decrypt keys from storage: AccessDeniedException"',
    'failed to decrypt keys from storage: AccessDeniedException',
  ],
  [
    '[ERROR] core: raft snapshot restore failed to get stored keys: error="cipher: message authentication failed"',
    'cipher: message authentication failed',
  ],
  [
    '[WARN]  failed to unseal core: error="stored unseal keys are supported, but none were found"',
    undefined,
  ],
])("the seal's error is found in %s", (line, error) => {
  const refusal = parseSealRefusal(`2026-12-24T03:13:01.868Z ${line}`)
  expect(refusal && removeMarks(refusal)).toBe(error)
  expect(omitForeign(refusal ?? '')).not.toMatch(/Exception|cipher/)
})

test('the last error is found with its causes', () => {
  const log = `2026-12-24T03:13:01.868Z [ERROR] core: an earlier error
2026-12-24T03:13:01.868Z [ERROR] core: failed to audit request:
  error=
  | \\t* dial unix /a.sock
2026-12-24T03:13:01.868Z [ERROR] core: failed to audit: error="no audit backend succeeded"
2026-12-24T03:13:01.868Z [INFO]  core: a later line`
  expect(parseLastError(log)).toBe('core: failed to audit request: error= * dial unix /a.sock')
})

test('the collectors that cannot be reached are found', () => {
  const log = `2026-12-24T03:13:01.868Z [ERROR] core: failed to audit request: path=a
  error=
  | error writing to socket "logs.internal:9090": 2 errors occurred:
  | \\t* error connecting to "tcp" address "logs.internal:9090": dial tcp: lookup logs.internal: no such host
  | \\t* error connecting to "tcp" address "10.0.0.7:601": dial tcp 10.0.0.7:601: connect: connection refused`
  expect(parseAuditCollectors(log)).toEqual(['logs.internal:9090', '10.0.0.7:601'])
})

test("OpenBao's collectors are found, and no database", () => {
  const log = `2026-12-24T03:13:01.868Z [ERROR] audit: backend failed to log request: backend=main/
  error=
  | 2 errors occurred:
  | \\t* dial tcp 10.0.0.7:601: connect: connection refused
  | \\t* dial tcp: lookup logs.internal on 127.0.0.11:53: write: operation not permitted
2026-12-24T03:13:01.868Z [ERROR] expiration: failed to revoke lease:
  | \\t* dial tcp 10.0.0.8:5432: connect: connection refused`
  expect(parseAuditCollectors(log)).toEqual(['10.0.0.7:601', 'logs.internal:9514'])
})

test('a flooded log stays small, and its follower misses no line', async () => {
  const output = new PassThrough()
  const { logs, followLog } = keepLog(output)
  const followed = Array.fromAsync(followLog())
  for (let i = 0; i < 100; i++) output.write('x'.repeat(100_000))
  output.end(`\n${'audit\n'.repeat(50_000)}last\n`)
  const lines = await followed
  expect([lines.length, lines[0]?.length]).toEqual([50_002, 8000])
  expect((await logs()).split('\n')).toHaveLength(2000)
  expect(await logs(2)).toBe('audit\nlast')
})
