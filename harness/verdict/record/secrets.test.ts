import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { Secret } from '../../lib/secret.ts'
import { findSecrets, findTokens } from './secrets.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'drill-secrets-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const TOKEN = 's.Q7dRk2VbN8xTfW3mLzY5cHjA'
const SHARE = Buffer.from('a key share of thirty-three bytes').toString('base64')
const PEM = `-----BEGIN PRIVATE KEY-----\n${'MIGHAgEAMBMGByqGSM49'.repeat(3)}\n-----END PRIVATE KEY-----\n`
const secrets = [TOKEN, SHARE, PEM, ''].map((value) => new Secret(value))

const inBase64 = (text: string) => Buffer.from(text).toString('base64')

/** Puts a text across the end of a chunk: streams of files and of gzip both have one at 64 KiB. */
const acrossChunks = (text: string) =>
  `${'a line\n'.repeat(10_000).slice(0, 2 ** 16 - 11)} ${text}\nend`

describe('findSecrets finds', () => {
  test.for<[where: string, file: string, content: string | Buffer]>([
    ['a token in clear', 'vault.log', `é token=${TOKEN}\n`],
    ['a token in base64', 'vault.log', inBase64(TOKEN)],
    ['a token in base64 after one letter', 'vault.log', inBase64(`:${TOKEN}:`)],
    ['a token in base64 after two letters', 'vault.log', inBase64(`t=${TOKEN} and more`)],
    ['a token in hex', 'vault.log', Buffer.from(TOKEN).toString('hex')],
    ['a key share', 'events.jsonl', JSON.stringify({ output: `Key 1: ${SHARE}` })],
    ['a key share in hex', 'vault.log', Buffer.from(SHARE, 'base64').toString('hex')],
    ['a private key in JSON', 'events.jsonl', JSON.stringify({ output: PEM })],
    ['a token in a packed file', 'load.jsonl.gz', gzipSync(`{"name":"${TOKEN}"}\n`)],
    ['a token in a packed file without its end', 'a.gz', gzipSync(`${TOKEN}\n`).subarray(0, -6)],
    ['a token in a file that only has the name of a packed one', 'a.gz', TOKEN],
    ['a token across two chunks', 'vault.log', acrossChunks(TOKEN)],
    ['a token across two chunks of a packed file', 'a.gz', gzipSync(acrossChunks(TOKEN))],
    [
      'a token in packed logs across two chunks',
      'report.html',
      acrossChunks(gzipSync(TOKEN).toString('base64')),
    ],
    [
      'a token in a line of several chunks',
      'vault.log',
      `${'x'.repeat(2 ** 17 - 10)}${TOKEN}${'x'.repeat(2 ** 17)}`,
    ],
    [
      'a token in the packed logs of a procedure',
      'report.html',
      `<script type="text/plain">${gzipSync(`[1,"${TOKEN}"]`).toString('base64')}</script>`,
    ],
  ])('%s', async ([, file, content]) => {
    writeFileSync(join(folder, file), content)
    writeFileSync(join(folder, 'other.log'), 'nothing\n')
    expect(await findSecrets(folder, secrets)).toEqual([file])
  })
})

test.for([
  ['key=some-long-value', '91ec'],
  ['p@$$w0rd!!', 'a70d2b'],
] as const)('findSecrets does not find %s in a hash that contains %s', async ([value, digits]) => {
  writeFileSync(join(folder, 'events.jsonl'), JSON.stringify({ sha256: `07${digits}4f` }))
  expect(await findSecrets(folder, [new Secret(value)])).toEqual([])
})

describe('findTokens', () => {
  test.for<[title: string, text: string, isFound: boolean]>([
    ['finds a token of OpenBao', `Root Token: ${TOKEN}`, true],
    ['finds a token of Vault', 'VAULT_TOKEN=hvs.CAESIJ3xZk2VbN8xTfW3mLzY5cHjA', true],
    ['finds a private key', PEM, true],
    ['finds an access key of AWS', 'AWS_ACCESS_KEY_ID=AKIAIOSFODNN7EXAMPLE', true],
    ['finds a token across two chunks', acrossChunks(TOKEN), true],
    ['passes over a masked token', 'token [secret]', false],
    ['passes over a host name', 'https://vault-1.s.service.consul/v1/sys/counters', false],
    ['passes over a hash', '112744f04a14c6daea4317188f0e54b7828c17d5322cefe6c481c1d33', false],
  ])('%s', async ([, text, isFound]) => {
    writeFileSync(join(folder, 'vault.log'), text)
    expect(await findTokens(folder)).toEqual(isFound ? ['vault.log'] : [])
    // A run records all that would prevent its signing, because a shard is uploaded unsigned.
    expect(await findSecrets(folder, [])).toEqual(isFound ? ['vault.log'] : [])
  })
})
