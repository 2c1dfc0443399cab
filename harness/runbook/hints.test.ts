import { expect, test } from 'vitest'
import { DEFAULT_NAMES } from '../spec/site-names.ts'
import { hasRejectedCa, listHints } from './hints.ts'
import { listUnresolved } from './stubs/observations.ts'

const NOTHING = { programs: [], unresolved: [], isCaRejected: false, logins: [] }

test.each([
  [{}, [], []],
  [{ unresolved: ['vault.example.com'] }, [], []],
  [{ unresolved: ['vault-1', 'hc-ping.com'] }, [], ['no host hc-ping.com']],
  [{ isCaRejected: true }, [], ['a TLS handshake failed']],
  [{ logins: ['auth/jobs/', 'auth/jobs/'] }, [], ['no auth method auth/jobs/']],
  [{ programs: ['vualt'] }, ['.env'], ['no "vualt"', 'names .env, which is not copied']],
])('a step with %j and without the files %j gets the hints %j', (seen, leftOut, hints) => {
  expect(listHints({ ...NOTHING, ...seen }, leftOut, DEFAULT_NAMES)).toEqual(
    hints.map((hint) => expect.stringContaining(hint)),
  )
})

test('the search domains of a resolver add no name', () => {
  const lookups = { 'aws.lan': false, aws: true, 'aws.io': false, 'a.io': false, 'a.io.lan': false }
  expect(listUnresolved(new Map(Object.entries(lookups)))).toEqual(['aws.io', 'a.io'])
})

test.each([
  ['10:00:01.000Z', 'unknown certificate authority', true],
  ['10:00:01.000Z', 'bad record MAC', true],
  ['09:59:59.000Z', 'unknown certificate authority', false],
  ['10:00:01.000Z', 'expired certificate', false],
])('whether a handshake at %s with "%s" counts for a step at 10:00', (time, alert, counts) => {
  const log = `2026-01-01T${time} [INFO] http: TLS handshake error from 10.0.0.1:1: remote error: tls: ${alert}`
  expect(hasRejectedCa(log, Date.parse('2026-01-01T10:00:00Z'))).toBe(counts)
})
