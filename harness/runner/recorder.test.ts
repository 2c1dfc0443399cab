import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type Reply, startLocalServer } from '../../tests/support/local-server.ts'
import { newFolder } from '../../tests/support/new-folder.ts'
import { HttpClient } from '../lib/http.ts'
import { Clock } from '../lib/time.ts'
import type { Operation } from '../verdict/record/record.ts'
import { isServed, Recorder } from './recorder.ts'

/** Sends one request. `before` is the history at the moment when the server has got it. */
async function send(f: Operation['f'], reply: Reply, isUntrusted = false) {
  const folder = newFolder()
  const readHistory = () =>
    readFileSync(join(folder, 'history.jsonl'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line))
  let received = {}
  using server = await startLocalServer(({ method, url, headers }, body) => {
    received = {
      request: `${method} ${url}`,
      token: headers['x-vault-token'],
      body,
      before: readHistory(),
    }
    return reply
  })
  const recorder = new Recorder(folder, new Clock(), { path: 'secret/data/', token: () => 'test' })
  const request = { client: 'a', lane: 'write', f, key: 'k', via: 'balancer', due: 0 } as const
  const operation = await recorder.send(new HttpClient({ ...server, isUntrusted }), request, 60_000)
  recorder.close()
  return { ...received, operation, after: readHistory() }
}

test.for([
  ['write', 'POST /v1/secret/data/k', 'test', 1],
  ['delete', 'DELETE /v1/secret/data/k', 'test', 1],
  ['read', 'GET /v1/secret/data/k', 'test', 0],
  ['health', 'GET /v1/sys/health', undefined, 0],
] as const)(
  'a %s is %s, and only a change is recorded before it is sent',
  async ([f, request, token, lines]) => {
    const sent = await send(f, undefined)
    const before = new Array(lines).fill({ id: 1, f, outcome: 'unknown' })
    expect(sent).toMatchObject({ request, token, before })
    expect(sent.after).toMatchObject([...before, { id: 1, end: expect.any(Number) }])
  },
)

test('a write sends the value that it has recorded', async () => {
  const sent = await send('write', [200, { data: { version: 1 } }])
  const { value } = sent.operation
  expect(value).toContain('k by a, operation 1')
  expect(sent).toMatchObject({
    body: JSON.stringify({ data: { value }, options: {} }),
    before: [{ value }],
  })
})

test.for([false, true])('only a trusted server is quoted (untrusted: %s)', async (isUntrusted) => {
  const { after } = await send('read', [500, { errors: ['hunter2'] }], isUntrusted)
  expect(JSON.stringify(after).includes('hunter2')).toBe(!isUntrusted)
})

test('a client keeps its connection, and its region, until a request fails', async () => {
  const replies: Reply[] = [[200], [200], [500], [200]]
  using server = await startLocalServer(() => replies.shift())
  const regions = ['primary', 'second']
  const lookup = async () => ({ ...server, place: regions.shift() ?? 'no further region' })
  const http = new HttpClient(server, { lookup })
  const recorder = new Recorder(newFolder(), new Clock(), { path: '', token: () => 'test' })
  const request = { client: 'a', lane: 'health', f: 'health', key: 'k', via: 'k', due: 0 } as const
  const seen: unknown[] = []
  while (replies.length > 0) seen.push((await recorder.send(http, request, 60_000)).region)
  recorder.close()
  expect(seen).toEqual(['primary', 'primary', 'primary', 'second'])
})

test('a client is served by a success or a conflict, and by nothing else', () => {
  const outcomes = ['ok', 'conflict', 'refused', 'unknown'] as const
  expect(outcomes.filter((outcome) => isServed({ outcome } as Operation))).toEqual([
    'ok',
    'conflict',
  ])
})
