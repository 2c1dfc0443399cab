import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { AUDIT_FILTER, parseAuditLog } from '../checks/postconditions/requests.decide.ts'
import { trimAuditEntries } from './trim-logs.ts'

const LOG = 'leader-crash/logs/vault-0.log'

const entry = (type: string, operation: string, path: string, rest: object = {}) =>
  JSON.stringify({
    auth: { policies: ['root'] },
    request: { operation, path },
    time: '2026-08-18T02:00:14.5Z',
    type,
    ...rest,
  })

const READ = entry('response', 'read', 'sys/mounts')
const CLIENTS = { auth: { policies: ['drill-clients'] } }

const LINES = [
  ['keeps', 'a line of the server', '2026-08-18T02:00:14.000Z [INFO]  core: unsealed'],
  ['keeps', 'a line of the server in JSON', '{"@level":"info","request":"a","type":"b"}'],
  ['keeps', 'the response to a write', entry('response', 'update', 'sys/policies/acl/a')],
  ['keeps', 'a snapshot', entry('response', 'read', 'sys/storage/raft/snapshot')],
  ['keeps', 'a refusal', entry('response', 'read', 'sys/mounts', { error: 'permission denied' })],
  ['keeps', 'an entry that a panic interrupts', `${READ.slice(0, -1)}panic: out of memory`],
  ['removes', 'a request', entry('request', 'update', 'sys/policies/acl/a')],
  ['removes', 'the response to a read', READ],
  ['removes', 'a write of the clients', entry('response', 'update', 'secret/data/a', CLIENTS)],
  ['removes', 'a write of the drill', entry('response', 'update', 'secret/data/vault-drill/ready')],
] as const

async function trim(log: string, leaks: readonly string[] = []): Promise<string> {
  const run = newFolder()
  mkdirSync(join(run, LOG, '..'), { recursive: true })
  writeFileSync(join(run, LOG), log)
  await trimAuditEntries(run, leaks)
  return readFileSync(join(run, LOG), 'utf8')
}

test.each(LINES)('a log %s %s', async (verb, _, line) => {
  const note = 'vault-drill has removed the audit entries that no check reads: 1\n'
  const expected = verb === 'keeps' ? `first\n${line}\nlast\n` : `${note}first\nlast\n`
  expect(await trim(`first\n${line}\nlast\n`)).toBe(expected)
})

test('the checks find the same requests in the trimmed log', async () => {
  const log = LINES.map(([, , line]) => `${line}\n`).join('')
  const read = (input: string) =>
    parseAuditLog(execFileSync('sh', ['-c', AUDIT_FILTER], { input, encoding: 'utf8' }), {
      hasOtherClients: false,
    })
  expect(read(log)).toHaveLength(3)
  expect(read(await trim(log))).toEqual(read(log))
})

test('a log that has a secret stays whole', async () => {
  expect(await trim(`${READ}\n`, [LOG])).toBe(`${READ}\n`)
})
