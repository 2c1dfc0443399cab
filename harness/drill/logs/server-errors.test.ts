import { expect, test } from 'vitest'
import { findServerErrors } from './server-errors.ts'

const START = Date.parse('2027-01-02T03:00:00Z')
const at = (second: number) => new Date(START + 1000 * second).toISOString()
const AUDIT =
  'core: failed to create audit entry: path=file/ error="unable to open \\"/var/log/audit.log\\": permission denied"'
const TEXT =
  'core: failed to create audit entry: path=file/ error=unable to open /var/log/audit.log: permission denied'

test('an error that recurs is listed once, until it pauses', () => {
  const log = [3, 6, 9, 40].map((second) => `${at(second)} [ERROR] ${AUDIT}`).join('\n')
  expect(findServerErrors(log, START)).toEqual([
    { from: 3000, to: 9000, text: TEXT },
    { from: 40_000, to: 40_000, text: TEXT },
  ])
})

test('a JSON log has the same errors', () => {
  const entry = { '@level': 'error', '@message': 'post-unseal setup failed', '@module': 'core' }
  const line = JSON.stringify({ ...entry, '@timestamp': at(3), error: 'no plugin' })
  expect(findServerErrors(line, START)).toMatchObject([
    { from: 3000, text: 'core: post-unseal setup failed error=no plugin' },
  ])
})

test.each([
  `${at(3)} [ERROR] storage.raft: failed to heartbeat to: peer=vault-1:8201`,
  `${at(3)} [ERROR] core: error during forwarded RPC request: error="connection refused"`,
  `${at(3)} [WARN]  core: leadership lost, stopping active operation`,
  `${at(-3)} [ERROR] ${AUDIT}`,
  `[ERROR] ${AUDIT}`,
])('no cause is in "%s"', (line) => {
  expect(findServerErrors(line, START)).toEqual([])
})

test('a log with endless errors adds a limited text to the record', () => {
  const lines = Array.from({ length: 500 }, (_, i) => `${at(i)} [ERROR] a: ${'b'.repeat(900)} ${i}`)
  const errors = findServerErrors(lines.join('\n'), START)
  expect(errors).toHaveLength(30)
  expect(errors[7]?.text).toMatch(/^a: b{117} … b{118} 7$/)
})

test('a token is masked before a long message is cut through it', () => {
  const token = `hvs.${'Tail'.repeat(24)}`
  const line = `${at(1)} [ERROR] core: ${'a '.repeat(100)}${token} ${'b '.repeat(30)}`
  expect(findServerErrors(line, START)[0]?.text).not.toContain('Tail')
})
