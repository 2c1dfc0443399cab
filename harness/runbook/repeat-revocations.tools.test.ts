/** Which files `repeat-revocations` accepts. tests/after-restore.contract.test.ts has a real server. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { runShell } from '../../tests/support/run-shell.ts'
import { RUNBOOK } from './built-in.ts'

const folder = mkdtempSync(join(tmpdir(), 'revocations-'))
afterAll(() => rmSync(folder, { recursive: true }))

const TOKENS = 'auth/token/revoke-accessor'
const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----'

const line = (path: string, parameter: string, value: unknown) =>
  `{"logged": "today", "path": ${JSON.stringify(path)}, "${parameter}": ${JSON.stringify(value)}}`
const VALID = line(TOKENS, 'accessor', 'abc')

/** Puts the line after a valid one. No server listens, so the first request ends the program. */
async function repeat(second: string): Promise<string> {
  writeFileSync(join(folder, 'revocations'), `${VALID}\n${second}\n`)
  const command = `python3 -B ${RUNBOOK}/bin/repeat-revocations revocations`
  const { status, printed } = await runShell(
    `VAULT_ADDR=http://127.0.0.1:1 VAULT_TOKEN=none ${command}`,
    folder,
  )
  expect(status).toBe(1)
  return printed
}

// biome-ignore format: one row in each line
test.each([
  ['a secret ID', line('auth/team/approle/role/a.b/secret-id-accessor/destroy', 'secret_id_accessor', 'a-1')],
  ['a serial number', line('pki/revoke', 'serial_number', '0a:1b')],
  ['a certificate', line('pki/revoke', 'certificate', PEM)],
])('a file that revokes %s is sent', async (_, second) => {
  expect(await repeat(second)).toMatch(/^STOP: .*Connection refused/)
})

// biome-ignore format: one row in each line
test.each([
  ['a command', 'touch ran'],
  ['a list', '[1, 2, 3]'],
  ['another endpoint', line('sys/policies/acl/a', 'accessor', 'abc')],
  ['the parameter of another endpoint', line(TOKENS, 'serial_number', '0a')],
  ['a second parameter', VALID.replace('}', ', "token": "a"}')],
  ['a repeated key', VALID.replace('}', ', "accessor": "other"}')],
  ['an escaped letter', VALID.replace('abc', '\\u0061bc')],
  ['a control character', `${VALID}\r`],
  ['a character that reverses the text', VALID.replace('today', '\u202e')],
  ['a path with ".."', line('pki/../sys/leases/revoke', 'serial_number', '0a')],
  ['a path with a query', line('sys/seal?/revoke', 'serial_number', '0a')],
  ['a path with a fragment', line('sys/seal#/revoke', 'serial_number', '0a')],
  ['a percent-encoded path', line('pki/%2e%2e/revoke', 'serial_number', '0a')],
  ['a path with a final line break', line(`${TOKENS}\n`, 'accessor', 'abc')],
  ['a value of another type', line(TOKENS, 'accessor', ['abc'])],
  ['a very long value', line(TOKENS, 'accessor', 'a'.repeat(1000))],
  ['a key after the certificate', line('pki/revoke', 'certificate', `${PEM}\nkey`)],
])('nothing is sent from a file with %s', async (_, second) => {
  expect(await repeat(second)).toMatch(/^STOP: revocations:2 is not a revocation, so nothing was sent/)
})
