import { randomBytes } from 'node:crypto'
import { createReadStream, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { gunzipSync, gzipSync, zstdCompressSync } from 'node:zlib'
import { createMessage, encrypt } from 'openpgp'
import tar from 'tar-stream'
import { describe, expect, test } from 'vitest'
import { removeMarks } from '../../lib/foreign-text.ts'
import { compareVersions } from '../vault/products.ts'
import { describeNonSnapshot, readSnapshot, type Snapshot } from './snapshot.ts'
import { inNewFolder, unpack } from './unpack.ts'

const fixture = (name: string) =>
  join(import.meta.dirname, '../../../fixtures/snapshots', `${name}.snap`)
const valid = readFileSync(fixture('openbao-shamir'))
const unpacked = gunzipSync(valid)

/** The first snapshot in it, or its first file when there is none. */
async function read(content: Buffer): Promise<Snapshot> {
  return inNewFolder(async (folder) => {
    const others: string[] = []
    for await (const item of unpack('a.snap', Readable.from([content]), folder)) {
      if (item.content !== undefined) return readSnapshot(item.content)
      others.push(item.is)
    }
    return describeNonSnapshot(others[0] as string)
  })
}

type Files = Record<string, Buffer>

async function filesIn(archive: Buffer): Promise<Files> {
  const files: Files = {}
  const extract = tar.extract()
  extract.end(archive)
  for await (const entry of extract) files[entry.header.name] = await buffer(entry)
  return files
}

async function pack(files: Files): Promise<Buffer> {
  const archive = tar.pack()
  for (const [name, content] of Object.entries(files)) archive.entry({ name }, content)
  archive.finalize()
  return gzipSync(await buffer(archive))
}

const changed = async (change: (files: Files) => Files) => pack(change(await filesIn(unpacked)))

describe('a valid snapshot tells', () => {
  test('what OpenBao under Shamir keeps, and when it was saved', async () => {
    const {
      mounts,
      inventory: _,
      ...facts
    } = await readSnapshot(createReadStream(fixture('openbao-shamir')))
    expect(facts).toEqual({
      savedAt: expect.stringMatching(/^2026-12-18T/),
      index: 60,
      sealedNamespaces: [],
      product: 'openbao',
      size: { bytes: 23_367, entries: 60 },
      amounts: { bytes: 23_367, secrets: 9, leases: 1, entities: 0 },
      version: '2.6.2',
      seal: { type: 'shamir', shares: 5, threshold: 3, keyIds: [] },
      peers: ['vault-1', 'vault-3', 'vault-2'].map((id) => ({ id, voter: true })),
      policies: ['default', 'drill-clients', 'response-wrapping', 'tenant-access'],
      plugins: [],
    })
    // secret/ with 8 secrets, a KV version 1 with 2, identity and pki
    expect(mounts.map(({ entries, items }) => [entries, items.secrets ?? 0]).sort()).toEqual([
      [1, 0],
      [2, 0],
      [21, 8],
      [3, 0],
    ])
  })

  test.each([
    ['vault-awskms', { type: 'awskms', keyIds: [expect.stringMatching(/^arn:aws:kms:.*:key/)] }],
    ['openbao-transit', { type: 'transit', keyIds: ['v1'] }],
  ])('which key unseals %s', async (name, seal) => {
    const snapshot = await readSnapshot(createReadStream(fixture(name)))
    expect(snapshot).toMatchObject({ seal: { ...seal, shares: 5, threshold: 3 } })
    expect(snapshot.problem).toBeUndefined()
  })
})

describe('what servers restore is valid:', () => {
  test.each([
    [
      'a gzip of several members',
      () =>
        Buffer.concat([gzipSync(unpacked.subarray(0, 9000)), gzipSync(unpacked.subarray(9000))]),
    ],
    ['the same files packed by another program', () => changed((files) => files)],
    ['one with log output at its end', () => Buffer.concat([valid, Buffer.from('done\n')])],
  ])('%s', async (_, make) => {
    expect((await read(await make())).problem).toBeUndefined()
  })
})

const gpg = (format: 'armored' | 'binary') => async () =>
  Buffer.from(
    (await encrypt({
      message: await createMessage({ binary: valid }),
      passwords: 'x',
      format: format as 'binary',
    })) as Uint8Array,
  )
const text = (content: string) => () => Buffer.from(content)

describe('a backup is found', () => {
  test.each<[string, () => Buffer | Promise<Buffer>]>([
    ['below a second gzip', () => gzipSync(valid)],
    ['without its compression', () => unpacked],
    ['below zstd', () => zstdCompressSync(valid)],
    [
      'in a packed archive',
      () => pack({ 'etc/vault.hcl': Buffer.from('ui = true'), 'a.snap': valid }),
    ],
    ['in an archive in an archive', async () => pack({ 'a.tgz': await pack({ 'b.snap': valid }) })],
  ])('%s', async (_, make) => {
    expect(await read(await make())).toEqual(await read(valid))
  })
})

describe('a file that is something else is called by its name', () => {
  test.each<[string, () => Buffer | Promise<Buffer>, RegExp]>([
    ['an empty file', text(''), /^empty/],
    ['an empty line', text('\n'), /^empty/],
    ['zeros', () => Buffer.alloc(5000), /^nothing but zeros/],
    ['a refused token', text('{"errors":["permission denied"]}'), /token was refused/],
    [
      'a refused token, compressed',
      () => gzipSync('{"errors":["permission denied"]}'),
      /token was refused/,
    ],
    [
      'a refused token, as jq prints it',
      text('{\n  "errors": [\n    "permission denied"\n  ]\n}\n'),
      /token was refused/,
    ],
    ['a sealed node', text('{"errors":["Vault is sealed"]}'), /node was sealed/],
    [
      'a redirect',
      text('<a href="https://vault-1:8200/v1/sys">Temporary Redirect</a>.\n'),
      /^the redirect of a standby/,
    ],
    ['a web page', text('<html><head><title>502 Bad Gateway'), /^a web page/],
    [
      'an error of S3',
      text('<?xml version="1.0"?>\n<Error><Code>AccessDenied'),
      /^an error response of the object store/,
    ],
    [
      'an error of the command line',
      text('Error taking the snapshot: EOF\n'),
      /"Error taking the snapshot: EOF"/,
    ],
    [
      'the keys of a cluster',
      text('{"keys":["a"],"root_token":"hvs.x"}'),
      /^a list of unencrypted keys/,
    ],
    ['the keys that recover a cluster', text('Recovery Key 1: a\n'), /^a list of unencrypted keys/],
    ['a message of Kubernetes', text('{"code":404,"message":"no pod"}'), /^a text.*: "no pod"$/],
    [
      'secrets that are not shown',
      text('{"app":{"password":"x"}}'),
      /^a text, not a backup: JSON$/,
    ],
    ['a text that is not English', text('Schlüssel fehlt\n'), /"Schlüssel fehlt"$/],
    ['a text in an inner layer, which may be a key', () => gzipSync('key'), /not a backup$/],
    ['a GPG file', gpg('binary'), /^encrypted with GPG and a passphrase; give it/],
    ['an armoured GPG file', gpg('armored'), /^encrypted with GPG/],
    [
      'a base64 file of OpenSSL',
      text('U2FsdGVkX1+Ip0jWIWadSeiJ\n'),
      /^encrypted with "openssl enc"/,
    ],
    [
      'a CMS file of OpenSSL',
      () => Buffer.from('308253a306092a864886f70d010703a0', 'hex'),
      /^encrypted with OpenSSL/,
    ],
    ['a SOPS file', text('{\n\t"data": "ENC[AES256_GCM,data:a'), /^encrypted with SOPS/],
    [
      'a tar with a folder in it',
      async () => gunzipSync(await pack({ 'backup/meta.json': valid })),
      /packed with its folder/,
    ],
    [
      'one file of an unpacked snapshot',
      async () => (await filesIn(unpacked))['state.bin'] as Buffer,
      /^one file of an unpacked snapshot/,
    ],
    [
      'vault.db',
      () => Buffer.concat([Buffer.alloc(16), Buffer.from('edda0ced', 'hex')]),
      /^a database of a server/,
    ],
    [
      'an unpacked snapshot packed with its folder',
      () => pack({ './meta.json': valid }),
      /packed with its folder/,
    ],
    [
      'a snapshot of Consul',
      () => pack({ 'meta.json': Buffer.from('{"ID":"2-1279-1597854682776"}') }),
      /Consul/,
    ],
    ['a checksum', text(`${'0f'.repeat(32)}  a.snap\n`), /^the checksum/],
    [
      'random bytes',
      () => Buffer.concat([Buffer.from([0xf0]), randomBytes(100)]),
      /^in an unknown format: encrypted, incomplete, or not a backup/,
    ],
  ])('%s', async (_, make, name) => {
    expect(removeMarks((await read(await make())).problem ?? '')).toMatch(name)
  })
})

describe('a damaged snapshot has one problem, its first', () => {
  const flip = (content: Buffer, at: number) => {
    const copy = Buffer.from(content)
    copy[at] = (copy[at] ?? 0) ^ 1
    return copy
  }
  test.each<[string, () => Buffer | Promise<Buffer>, RegExp]>([
    ['truncated', () => valid.subarray(0, 15_000), /truncated/],
    ['a changed byte', () => flip(valid, 15_000), /damaged/],
    [
      'a changed byte under a new checksum of gzip',
      () =>
        changed((files) => ({ ...files, 'state.bin': flip(files['state.bin'] as Buffer, 9000) })),
      /state.bin does not match its checksum/,
    ],
    [
      'saved while the KMS was away',
      () => changed(({ 'SHA256SUMS.sealed': _, ...files }) => files),
      /the seal was unavailable/,
    ],
    ['one file more', () => changed((files) => ({ ...files, n: valid })), /packed with n, which/],
    ['one appended to another', () => Buffer.concat([valid, valid]), /restore only the oldest/],
    ['messages in front', () => Buffer.concat([Buffer.from('Schlüssel\n'), valid]), /"2>&1"/],
    [
      'the header of an HTTP response in front',
      () => Buffer.concat([Buffer.from('HTTP/1.1 200 OK\r\n\r\n'), valid]),
      /run curl without -i/,
    ],
    ['a damaged archive under a valid gzip', () => gzipSync(flip(unpacked, 100)), /^a damaged/],
    ['a second half', () => valid.subarray(10_000), /encrypted, incomplete, or not a backup/],
    [
      'through a terminal',
      () => Buffer.from(valid.toString('latin1').replaceAll('\n', '\r\n'), 'latin1'),
      /without -t/,
    ],
    ['written as text', () => Buffer.from(valid.toString('utf8')), /written as text/],
  ])('%s', async (_, make, problem) => {
    expect((await read(await make())).problem).toMatch(problem)
  })
})

test('versions are compared by their numbers', () => {
  expect(['1.21.0', '1.9.3', '2.6.2'].sort(compareVersions)).toEqual(['1.9.3', '1.21.0', '2.6.2'])
})
