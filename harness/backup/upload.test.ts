import { describe, expect, test } from 'vitest'
import { readUserConfig } from '../project/user-config.ts'
import { describeLimits, findCause, readListenerLimits } from './upload.ts'

const listener = (settings = '') => `listener "tcp" { ${settings} }`
const limitsIn = (...lines: readonly string[]) =>
  readListenerLimits(
    readUserConfig(['storage "raft" { path = "/raft" }', ...lines].join('\n'), 'vault.hcl'),
  )

describe('the limits of a configuration', () => {
  test.each<[string, readonly string[], object]>([
    [
      'are the defaults when it sets none',
      [listener()],
      { ...readListenerLimits(), source: 'vault.hcl:2' },
    ],
    ['are the defaults for 0', [listener('http_read_timeout = "0"')], { readTimeoutMs: 30_000 }],
    ['may be seconds', [listener('http_read_timeout = 45')], { readTimeoutMs: 45_000 }],
    ['may have two units', [listener('http_read_timeout = "1m30s"')], { readTimeoutMs: 90_000 }],
    ['may turn the size off', [listener('max_request_size = -1')], { requestBytes: -1 }],
    [
      'inherit the duration of the server',
      ['default_max_request_duration = "5m"', listener()],
      { requestDurationMs: 300_000 },
    ],
    [
      'are those of the most patient listener',
      [listener(), listener('http_read_timeout = "1h"')],
      { readTimeoutMs: 3_600_000, source: 'vault.hcl:3' },
    ],
    [
      'are not those of a listener for metrics',
      [listener('role = "metrics_only", http_read_timeout = "1h"'), listener()],
      { readTimeoutMs: 30_000, source: 'vault.hcl:3' },
    ],
  ])('%s', (_, lines, limits) => {
    expect(limitsIn(...lines)).toMatchObject(limits)
  })

  test.each([
    ['http_read_timeout = "soon"', 'vault.hcl:2: http_read_timeout must be a duration'],
    ['max_request_size = "1GB"', 'vault.hcl:2: max_request_size must be a number of bytes'],
  ])('refuse %s', (setting, message) => {
    expect(() => limitsIn(listener(setting))).toThrow(message)
  })
})

test('the verdict names assumed limits, and the bandwidth that they require', () => {
  expect(describeLimits(readListenerLimits(), 3e9)).toMatch(
    /^http_read_timeout 30 s \(assumed default\); 3 GB needs at least 800 Mbit\/s$/,
  )
})

test.each<[string, number, string | undefined, string | undefined]>([
  ['a late reset', 31_000, undefined, 'http_read_timeout of 30 s'],
  ['a late read error', 31_000, 'read tcp: i/o timeout', 'http_read_timeout of 30 s'],
  ['an expired context', 91_000, 'context deadline exceeded', 'max_request_duration of 1 min 30 s'],
  ['a body that is too large', 10, 'http: request body too large', 'max_request_size of 33.6 MB'],
  ['an early reset', 10, undefined, undefined],
  ['damage that is found late', 91_000, 'failed to read or write snapshot data', undefined],
])('%s is blamed on the right limit, or on none', (_, tookMs, refusal, cause) => {
  expect(findCause(readListenerLimits(), { size: 1e9, tookMs, refusal })).toBe(cause)
})
