import { expect, test } from 'vitest'
import { removeMarks } from '../lib/foreign-text.ts'
import { parseAuditCollectors, parseSetupFailures } from './server-log.ts'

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

test('the collectors that cannot be reached are found', () => {
  const log = `  | error writing to socket "logs.internal:9090": 2 errors occurred:
  | \\t* error connecting to "tcp" address "logs.internal:9090": dial tcp: lookup logs.internal: no such host
  | \\t* error connecting to "tcp" address "10.0.0.7:601": dial tcp 10.0.0.7:601: connect: connection refused`
  expect(parseAuditCollectors(log)).toEqual(['logs.internal:9090', '10.0.0.7:601'])
})
