import { expect, test } from 'vitest'
import { judgeRun } from '../../tests/support/judge-run.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { ExplainedError } from '../lib/explained-error.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { RequestFailed } from '../lib/http.ts'
import { HopelessWait, TimedOut, WaitTimeoutError } from '../lib/until.ts'
import { ExecTimeoutError } from '../sandbox/engine/containers.ts'
import { filterEvent } from '../verdict/record/allow-list.ts'
import { buildErrorEvent } from './error-event.ts'

const timeOut = (seen: string) => ({
  at: 60_000,
  ...buildErrorEvent('cluster', new WaitTimeoutError('a; b', 3000, new Error(seen))),
})

test('the parts of an error become the parts of the reason', () => {
  const run = readKeptRun('leader-crash')
  const events = [...run.events, timeOut('no leader\nvault-1 is sealed')]
  expect(judgeRun({ ...run, events, host: [] })).toMatchObject({
    because: 'Waited 3 s for "a; b".',
    explanation: [expect.stringMatching(/^last seen: no leader/)],
    cause: { output: 'vault-1 is sealed' },
  })
})

// A busy host can excuse a timeout, and no other error.
test.for<[string, Error, string, number | undefined]>([
  ['a wait that ran out', new WaitTimeoutError('a', 3000, new Error('b')), 'timeout', 3000],
  ['a wait that a fact has ended', new HopelessWait('a', 3000, new Error('b')), 'other', undefined],
  [
    'a request that timed out',
    new RequestFailed('a', new TimedOut('b'), true),
    'timeout',
    undefined,
  ],
  ['a request that was reset', new RequestFailed('a', new Error('b'), true), 'other', undefined],
  ['a command that timed out', new ExecTimeoutError('a', ['df'], 1000), 'timeout', undefined],
  ['any other error', new Error('a'), 'other', undefined],
])('the kind of %s is in its event', ([, error, kind, waitedMs]) => {
  const event = buildErrorEvent('cluster', error)
  expect([event.kind, event.waitedMs]).toEqual([kind, waitedMs])
})

test('a record of real data omits the data that a bug quotes', () => {
  const event = { at: 1, ...buildErrorEvent('cluster', new SyntaxError('"SESAME" is not JSON')) }
  expect(JSON.stringify(filterEvent(event, true))).not.toContain('SESAME')
})

test('a record of real data omits what the details quote', () => {
  expect(filterEvent(timeOut(markForeign('a password')), true)).toMatchObject({
    explanation: ['last seen: [not recorded]'],
  })
})

const KEY = `-----BEGIN PRIVATE KEY-----\n${'SESAME\n'.repeat(20)}-----END PRIVATE KEY-----`

test.each([
  ['an error', new Error(`bad key: ${KEY}\nin vault.hcl`)],
  ['an explained error', new ExplainedError(`bad key: ${KEY}\nin vault.hcl`)],
  ['a wait', new WaitTimeoutError('a', 3000, new Error(`bad key: ${KEY}\nin vault.hcl`))],
])('the event of %s has no line of a private key', (_, error) => {
  const event = filterEvent({ at: 1, ...buildErrorEvent('cluster', error) }, false)
  expect(JSON.stringify(event)).toContain('bad key: [secret]')
  expect(event).toMatchObject({ output: 'in vault.hcl' })
})

test('a record of real data omits a quotation whose middle was cut', () => {
  const event = filterEvent(timeOut(markForeign('SESAME\n'.repeat(20).trim())), true)
  expect(JSON.stringify(event)).not.toContain('SESAME')
})
