import { expect, test } from 'vitest'
import { DEFAULT_NAMES } from '../verdict/record/plan.ts'
import { findProcedure } from './find-procedure.ts'
import { type EndedStep, findGap, findUnknowns, hasRejectedCa } from './gaps.ts'
import { listUnresolved } from './stubs/observations.ts'

const FAILED = '`./job.sh` ended with exit status 1'

const NOTHING = {
  output: '',
  programs: [],
  unresolved: [],
  leftOut: [],
  lost: [],
  isCaRejected: false,
  logins: [],
  namespace: 'vault',
  unknown: { host: false, user: false, manualWork: false },
}
const find = (step: Partial<EndedStep>) =>
  findGap({ ...NOTHING, why: FAILED, ...step }, DEFAULT_NAMES)

test.each([
  [{ unresolved: ['vault-1', 'hc-ping.com'] }, 'no host hc-ping.com'],
  [{ leftOut: ['.env'] }, 'names .env, which is not copied'],
  [{ isCaRejected: true }, 'a TLS handshake failed'],
  [{ logins: ['auth/jobs/'] }, 'no auth method auth/jobs/'],
])('a step that fails silently after %j has no verdict, unless it succeeds', (seen, message) => {
  expect(find(seen)).toContain(message)
  expect(find({ ...seen, why: undefined })).toBeUndefined()
})

test('a file that the disaster has destroyed is no gap', () => {
  const output = 'open /root/vault.snap: no such file or directory'
  expect(find({ output })).toContain('runbook.setup')
  expect(find({ output, lost: ['/root/vault.snap'] })).toBeUndefined()
})

test.each([
  ['host', 'dial tcp 127.0.0.1:8200: connect: connection refused', 'hosts: leader'],
  ['user', "mkdir: cannot create directory '/var/log/a': Permission denied", '"sudo"'],
  ['manualWork', 'failed to decompress snapshot: gzip: invalid header', '"commands"'],
])('a failure is a gap only while the %s of its step is unknown', (what, output, advice) => {
  expect(find({ output, unknown: { ...NOTHING.unknown, [what]: true } })).toContain(advice)
  expect(find({ output })).toBeUndefined()
})

test('the namespace that a fault has deleted is no gap, and another one is', () => {
  expect(find({ output: 'namespaces "vault" not found' })).toBeUndefined()
  expect(find({ output: 'namespaces "bao" not found' })).toContain('global.namespace')
})

test('the warning of kubectl about a terminal is no prompt', () => {
  const warning = 'Unable to use a TTY - input is not a terminal or the right kind of file'
  expect(find({ output: `${warning}\nCode: 403` })).toBeUndefined()
})

test('a missing program is a gap even if the step goes on', () => {
  expect(find({ programs: ['restic'], why: undefined })).toContain('no "restic"')
})

test("a name of the site that does not resolve is the procedure's problem", () => {
  expect(find({ unresolved: ['vault.example.com'] })).toBeUndefined()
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

test.each([
  ['./job.sh: line 3: restic: command not found\ndone', undefined, 'no "restic"'],
  ['error parsing arn "arn:aws:iam::1:root": unrecognized arn', FAILED, 'assume a role'],
  ['./job.sh: 3: restic: not found', undefined, 'runbook.tools'],
  ['./job.sh: line 2: /home/ops/bin/env.sh: No such file or directory', undefined, 'runbook.setup'],
  ['./job.sh: line 2: .env: No such file or directory', FAILED, 'no .env'],
  ['open /srv/backups/a.snap: no such file or directory', FAILED, 'no /srv/backups/a.snap'],
  ['curl: (6) Could not resolve host: hc-ping.com', FAILED, 'no host hc-ping.com'],
  ["ModuleNotFoundError: No module named 'boto3'", FAILED, 'no "boto3"'],
  ['error: no matches for kind "ExternalSecret"', FAILED, 'no kind ExternalSecret'],
  ['./job.sh: line 9: /usr/bin/mail: No such file or directory', FAILED, 'no /usr/bin/mail'],
  ['file descriptor 0 is not a terminal', FAILED, 'prompts for input'],
  ['Error: secret "backup-token" not found', FAILED, 'no secret "backup-token"'],
])('the output %j shows a gap of the sandbox', (output, why, message) => {
  expect(find({ output, why })).toContain(message)
})

test.each([
  ['Code: 403. Errors:\n* permission denied', FAILED],
  ["cp: cannot stat '/opt/vault/date': No such file or directory", FAILED],
  ['open /tmp/a.snap: no such file or directory', FAILED],
  ['open backups/a.snap: no such file or directory', FAILED],
  ['bash: line 1: cd: /typo: No such file or directory', '`cd /typo` ended with exit status 1'],
  ['bash: line 1: /usr/local/bin/vault: No such file or directory', FAILED],
  ['dial tcp: lookup vault.example.com: i/o timeout', FAILED],
  ["ls: cannot access '/srv/old': No such file or directory", undefined],
])('the output %j shows no gap', (output, why) => {
  expect(find({ output, why })).toBeUndefined()
})

test.each([
  ['./backup.sh', {}, true],
  ['./backup.sh', { host: 'leader' }, false],
  ['ssh vault-1 ./backup.sh', {}, false],
] as const)('whether the host of `%s` with %j is unknown', (text, where, isUnknown) => {
  const step = { number: 1, title: '', line: 1, text: '', blocks: [text], ...where }
  const procedure = { ...findProcedure('backup'), steps: [step] }
  expect(findUnknowns(procedure, step, [text]).host).toBe(isUnknown)
})
