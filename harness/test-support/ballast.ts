import * as crypto from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGzip, gunzipSync } from 'node:zlib'
import tar from 'tar-stream'
import { bytesAt, fieldsOf } from '../lib/protobuf.ts'
import type { Secret } from '../lib/secret.ts'
import type { Product } from '../record/plan.ts'
import { startOneServer } from './one-server.ts'

export type Ballast = {
  /** How many secrets `secret/`, a KV version 2, has in its top folder: `s0`, `s1`, … */
  readonly secrets: number
  /** Length of each secret's `value`; 200 unless given. */
  readonly bytesEach?: number
  readonly product?: Product
}

/** A storage entry: its key, and its value in plain text. */
type Entry = readonly [key: string, value: Buffer]

/**
 * Writes a large snapshot to `path`. It saves a small one, and appends entries that it encrypts
 * with that snapshot's keyring, which is about 20 times as fast as the API. This depends on the
 * storage format. The sealed checksums are stale, so only a forced restore accepts the file.
 * @returns its only unseal key, and its root token
 */
export async function saveWithBallast(
  path: string,
  { product = 'vault', ...ballast }: Ballast,
): Promise<{ readonly share: Secret; readonly rootToken: Secret }> {
  await using server = await startOneServer({ product, keyShares: { shares: 1, threshold: 1 } })
  await server.enableKv2('secret')
  // The first write creates the mount's key and salt.
  await server.api.call('POST', 'secret/data/first', { body: { data: {} } })
  await server.api.call('DELETE', 'secret/metadata/first')
  await server.save(path)
  const [share] = server.shares as [Secret]
  const files = await unpack(await readFile(path))
  const barrier = openBarrier(files['state.bin'], share)
  await pack(path, files, kv2Entries(barrier, ballast), barrier)
  return { share, rootToken: server.rootToken }
}

type Files = Record<'meta.json' | 'state.bin' | 'SHA256SUMS.sealed', Buffer>

async function unpack(snapshot: Buffer): Promise<Files> {
  const files: Record<string, Buffer> = {}
  const extract = tar.extract()
  extract.end(gunzipSync(snapshot))
  for await (const entry of extract) files[entry.header.name] = await buffer(entry)
  return files as Files
}

type Barrier = ReturnType<typeof openBarrier>

/** An encrypted value starts with the key's term (4 bytes) and the format (1 byte). */
const HEADER_BYTES = 5
const NONCE_BYTES = 12
const TAG_BYTES = 16

/** The unseal key decrypts the root key, which decrypts the keyring. */
function openBarrier(state: Buffer, share: Secret) {
  const stored = new Map<string, Buffer | undefined>()
  for (let entry = bytesAt(state, 0); entry; entry = bytesAt(state, entry.end)) {
    stored.set(String(fieldsOf(entry.bytes, 1)[0]), fieldsOf(entry.bytes, 2)[0])
  }
  const open = (secret: string, key: string) =>
    decrypt(secret, stored.get(key)?.subarray(HEADER_BYTES), key)
  const [sealed] = fieldsOf(stored.get('core/hsm/barrier-unseal-keys'), 1)
  const [rootKey] = JSON.parse(decrypt(share.reveal(), sealed))
  const { Term, Value } = JSON.parse(open(rootKey, 'core/keyring')).Keys.at(-1)
  const header = Buffer.from([0, 0, 0, Term, 2])
  const secret = Buffer.from(Value, 'base64')
  return {
    keys: [...stored.keys()],
    read: (key: string) => open(Value, key),
    encrypt: ([key, value]: Entry) =>
      Buffer.concat([header, encrypt(secret, crypto.randomBytes(NONCE_BYTES), value, key)]),
  }
}

/** KV 2 encrypts the name of a secret with a key of its own, and hashes the name of a version. */
function kv2Entries({ keys, read }: Barrier, { secrets, bytesEach = 200 }: Ballast): Entry[] {
  const policy = keys.find((key) => /^logical\/.*\/policy\/metadata$/.test(key)) ?? ''
  const folder = policy.replace('/policy/metadata', '')
  const mountKey = Buffer.from(JSON.parse(read(policy)).keys[1].key, 'base64')
  const context = `${folder.split('/')[2]}/metadata`
  const derived = Buffer.from(crypto.hkdfSync('sha256', mountKey, '', context, 64))
  const salt = read(`${folder}/salt`)

  const now = integer(1, Math.floor(Date.now() / 1000))
  const version = Buffer.concat([field(1, `{"value":"${'x'.repeat(bytesEach)}"}`), field(2, now)])
  const versions = field(2, Buffer.concat([integer(1, 1), field(2, field(1, now))]))
  const metadata = Buffer.concat([versions, integer(3, 1), field(5, now), field(6, now)])
  const entries: Entry[] = []
  for (let i = 0; i < secrets; i++) {
    const name = `s${i}`
    const nonce = crypto.createHmac('sha256', derived.subarray(32)).update(name).digest()
    const hidden = encrypt(derived.subarray(0, 32), nonce.subarray(0, NONCE_BYTES), name)
    const key = base62(`1:${hidden.toString('base64')}`)
    const id = crypto.hash('sha256', `${salt}${name}|1`)
    entries.push(
      [`${folder}/metadata/${key}`, Buffer.concat([field(1, name), metadata])],
      [`${folder}/versions/${id.slice(0, 3)}/${id.slice(3)}`, version],
    )
  }
  // As in a real snapshot. BoltDB is much slower with unsorted keys.
  return entries.sort(([a], [b]) => (a < b ? -1 : 1))
}

/** Encrypts while it writes, so large values need little memory. */
async function pack(path: string, files: Files, entries: readonly Entry[], barrier: Barrier) {
  const sum = crypto.createHash('sha256').update(files['state.bin'])
  function* state() {
    yield files['state.bin']
    for (let from = 0; from < entries.length; from += 500) {
      const batch = entries.slice(from, from + 500).map((entry) => {
        return delimited(Buffer.concat([field(1, entry[0]), field(2, barrier.encrypt(entry))]))
      })
      const chunk = Buffer.concat(batch)
      sum.update(chunk)
      yield chunk
    }
  }
  // A tar header has the size before the content.
  const withLength = (bytes: number) => varint(bytes).length + bytes
  const size = entries.reduce((total, [key, value]) => {
    const encrypted = HEADER_BYTES + NONCE_BYTES + value.length + TAG_BYTES
    return total + withLength(1 + withLength(key.length) + 1 + withLength(encrypted))
  }, files['state.bin'].length)
  const meta = JSON.stringify({ ...JSON.parse(String(files['meta.json'])), Size: size })

  const archive = tar.pack()
  archive.entry({ name: 'meta.json' }, meta)
  const finish = () => {
    const sums = `${crypto.hash('sha256', meta)}  meta.json\n${sum.digest('hex')}  state.bin\n`
    archive.entry({ name: 'SHA256SUMS' }, sums)
    archive.entry({ name: 'SHA256SUMS.sealed' }, files['SHA256SUMS.sealed'])
    archive.finalize()
  }
  Readable.from(state()).pipe(archive.entry({ name: 'state.bin', size }, finish))
  await pipeline(archive, createGzip({ level: 0 }), createWriteStream(path))
}

/** AES-GCM. Returns nonce, ciphertext and tag. */
function encrypt(secret: Buffer, nonce: Buffer, plain: Buffer | string, aad = ''): Buffer {
  const cipher = crypto.createCipheriv('aes-256-gcm', secret, nonce).setAAD(Buffer.from(aad))
  return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()])
}

/** @param secret in base64 */
function decrypt(secret: string, encrypted: Buffer = Buffer.alloc(0), aad = ''): string {
  const nonce = encrypted.subarray(0, NONCE_BYTES)
  const cipher = crypto.createDecipheriv('aes-256-gcm', Buffer.from(secret, 'base64'), nonce)
  cipher.setAAD(Buffer.from(aad)).setAuthTag(encrypted.subarray(-TAG_BYTES))
  const plain = cipher.update(encrypted.subarray(NONCE_BYTES, -TAG_BYTES))
  return String(Buffer.concat([plain, cipher.final()]))
}

const DIGITS = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'

function base62(text: string): string {
  const digits = []
  for (let rest = BigInt(`0x${Buffer.from(text).toString('hex')}`); rest > 0; rest /= 62n) {
    digits.push(DIGITS[Number(rest % 62n)])
  }
  return digits.reverse().join('')
}

// The Protocol Buffers wire format.
const varint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))]
const delimited = (bytes: Buffer) => Buffer.concat([Buffer.from(varint(bytes.length)), bytes])
const integer = (number: number, value: number) => Buffer.from([number * 8, ...varint(value)])
const field = (number: number, value: Buffer | string) =>
  Buffer.concat([Buffer.from([number * 8 + 2]), delimited(Buffer.from(value))])
