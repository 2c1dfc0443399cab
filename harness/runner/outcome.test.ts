import { describe, expect, test } from 'vitest'
import { type HttpResponse, RequestFailed } from '../lib/http.ts'
import { classify, classifyUntrusted } from './outcome.ts'

const response = (status: number, body: unknown = ''): HttpResponse => ({
  status,
  headers: {},
  body: Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)),
})
const errors = (status: number, ...texts: string[]) => response(status, { errors: texts })
const failed = (isSent: boolean) => new RequestFailed('vault-1', new Error('reset'), isSent)

const CAS = 'check-and-set parameter did not match the current version'
const NO_LEADER = 'local node not active but active cluster node not found'

describe('a write', () => {
  test.each([
    ['200 with a version', response(200, { data: { version: 3 } }), 'ok'],
    ['200 without a version', response(200, { data: {} }), 'unknown'],
    ['200 that is not JSON', response(200, '<html>'), 'unknown'],
    ['204', response(204), 'unknown'],
    ['a connection that was refused, or closed in the TLS handshake', failed(false), 'refused'],
    ['a reset or no response after it was sent', failed(true), 'unknown'],
    ['400 because of cas', errors(400, CAS), 'conflict'],
    ['400 for another reason', errors(400, 'missing data'), 'unknown'],
    ['500 with a version', response(500, { data: { version: 3 } }), 'unknown'],
    ['500 with the text of cas', errors(500, CAS), 'unknown'],
    ['502 with the text of a sealed node', errors(502, 'Vault is sealed'), 'unknown'],
    ['403', errors(403, 'permission denied'), 'refused'],
    ['405', errors(405, 'unsupported operation'), 'refused'],
    ['429 of a quota', errors(429, 'rate limit quota exceeded'), 'refused'],
    ['404 of a missing mount', errors(404, 'no handler for route "secret/data/x"'), 'refused'],
    ['404 without a text', errors(404), 'unknown'],
    ['503 of a sealed node', errors(503, 'Vault is sealed'), 'refused'],
    ['503 with more than that', errors(503, 'Vault is sealed', 'and more'), 'unknown'],
    ['503 of a standby without a leader', errors(503, 'no active Vault instance found'), 'unknown'],
    ['503 that is not JSON', response(503, '<html>'), 'unknown'],
    ['500 before it was forwarded', errors(500, NO_LEADER), 'refused'],
    ['500 of a leader that was replaced', errors(500, 'leadership lost while…'), 'unknown'],
    ['500 internal error', errors(500, 'internal error'), 'unknown'],
    ['307 of a standby', response(307), 'unknown'],
    ['502', response(502), 'unknown'],
    ['504', response(504), 'unknown'],
  ])('with %s has this outcome', (_, seen, outcome) => {
    expect(classify('write', seen).outcome).toBe(outcome)
  })

  test('keeps the version, the status and the reason', () => {
    expect(classify('write', response(200, { data: { version: 3 } }))).toEqual({
      outcome: 'ok',
      status: 200,
      version: 3,
    })
    expect(classify('write', errors(500, 'internal\n\terror'))).toEqual({
      outcome: 'unknown',
      status: 500,
      error: 'internal error',
    })
    expect(classify('write', failed(true)).error).toBe('vault-1: reset')
  })
})

describe('a delete', () => {
  test.each([
    ['204', response(204), 'ok'],
    ['200', response(200), 'unknown'],
    ['400 because of cas', errors(400, CAS), 'unknown'],
    ['503 of a sealed node', errors(503, 'Vault is sealed'), 'refused'],
    ['307 of a standby', response(307), 'unknown'],
  ])('with %s has this outcome', (_, seen, outcome) => {
    expect(classify('delete', seen).outcome).toBe(outcome)
  })
})

describe('a read', () => {
  const metadata = { version: 2, deletion_time: '', destroyed: false }
  const deletion_time = '2026-01-01T00:00:00Z'
  const read = (data: unknown, more = {}) => ({
    data: { data, metadata: { ...metadata, ...more } },
  })

  test.each([
    ['a value', response(200, read({ value: 'a' })), { value: 'a', version: 2 }],
    [
      'a value that no client wrote',
      response(200, read({ value: 'a', b: 1 })),
      { value: '{"value":"a","b":1}', version: 2 },
    ],
    ['a deletion time', response(404, read(null, { deletion_time })), { value: null, version: 2 }],
    [
      'a destroyed version',
      response(404, read(null, { destroyed: true })),
      { value: null, version: 2 },
    ],
    ['404 without a text', errors(404), { value: null }],
    [
      'the loss of its data',
      errors(500, '1 error occurred:\n\t* could not find version data\n\n'),
      { value: 'could not find version data' },
    ],
  ])('with %s proves its value', (_, seen, proof) => {
    expect(classify('read', seen)).toEqual({ outcome: 'ok', status: seen.status, ...proof })
  })

  test.each([
    ['200 without a version', response(200, { data: { data: { value: 'a' } } })],
    ['200 without a value', response(200, read(null))],
    ['404 of a missing mount', errors(404, 'no handler for route "secret/data/x"')],
    ['500 with a value', response(500, read({ value: 'a' }))],
    ['500 without a text', errors(500)],
    ['502 with the text of lost data', errors(502, 'could not find version data')],
    ['404 with data and no text', response(404, { ...read(null), errors: [] })],
    [
      '404 with a deletion and no version',
      response(404, read(null, { deletion_time, version: 'x' })),
    ],
    ['404 with a live version', response(404, read(null))],
    ['404 that is not JSON', response(404, '<html>')],
    ['307 of a standby', response(307)],
    ['503 of a sealed node', errors(503, 'Vault is sealed')],
    ['a reset', failed(true)],
  ])('with %s proves nothing', (_, seen) => {
    expect(classify('read', seen).outcome).not.toBe('ok')
  })
})

describe("the response of the user's own server", () => {
  const OURS = `k by watch, operation 7, sha256 ${'0'.repeat(64)}`
  const FOREIGN = { value: 'a value that no client wrote to this secret' }
  const holding = (data: unknown) => response(200, { data: { data, metadata: { version: 1 } } })

  test.for<[string, 'read' | 'write' | 'health', HttpResponse | RequestFailed, object]>([
    ['a value of ours', 'read', holding({ value: OURS }), { value: OURS }],
    ['a value of somebody else', 'read', holding({ value: 'hunter2' }), FOREIGN],
    ['a value that is no text', 'read', holding({ value: ['hunter2'] }), FOREIGN],
    ['a further field', 'read', holding({ value: OURS, password: 'hunter2' }), FOREIGN],
    ['a value of ours with more text', 'read', holding({ value: `${OURS} hunter2` }), FOREIGN],
    ['our value of another secret', 'read', holding({ value: OURS.replace('k', 'j') }), FOREIGN],
    ['no secret', 'read', errors(404), { value: null }],
    [
      'lost data',
      'read',
      errors(500, 'could not find version data'),
      { value: 'could not find version data' },
    ],
    ['an unknown error', 'write', errors(500, 'hunter2'), { error: 'HTTP 500' }],
    [
      'a known error',
      'write',
      errors(403, 'hunter2: permission denied'),
      { error: 'HTTP 403, permission denied' },
    ],
    ['a reset', 'write', failed(true), { outcome: 'unknown' }],
    ['the health of a sealed node', 'health', response(503, { sealed: true }), { value: 'sealed' }],
    ['the 503 of a proxy', 'health', response(503, 'hunter2'), { outcome: 'unknown' }],
  ])('with %s is recorded without its text', ([, f, seen, recorded]) => {
    const outcome = classifyUntrusted({ f, key: 'k' }, seen)
    expect(outcome).toMatchObject(recorded)
    expect(JSON.stringify(outcome)).not.toContain('hunter2')
  })
})

describe('a health check', () => {
  test.each([
    [200, 'leader'],
    [429, 'standby'],
    [473, 'standby'],
    [501, 'uninitialized'],
    [503, 'sealed'],
    [530, 'removed'],
  ])('with status %i means %s', (status, value) => {
    expect(classify('health', response(status))).toEqual({ outcome: 'ok', status, value })
  })

  test('with another status is unknown', () => {
    expect(classify('health', response(500)).outcome).toBe('unknown')
  })
})
