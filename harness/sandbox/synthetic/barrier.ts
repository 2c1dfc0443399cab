/** Reads and extends a snapshot directly, using the keyring that encrypts its storage. */

import * as crypto from 'node:crypto'
import { createReadStream, createWriteStream } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { setFlagsFromString } from 'node:v8'
import { createGzip, gunzipSync } from 'node:zlib'
import tar from 'tar-stream'
import { splitSealedValues } from '../../cluster/snapshot/snapshot.ts'
import { decodeBytes, decodeFields, encodeVarint } from '../../lib/protobuf.ts'

/** A storage entry: its key, and its value in plain text. */
export type Entry = readonly [key: string, value: Buffer]

/** Decrypts what the seal has encrypted: a `BlobInfo` of go-kms-wrapping. */
export type Unwrap = (blob: Buffer) => Promise<Buffer>

/** The decrypted storage of a small snapshot. */
export type Storage = {
  readonly keys: readonly string[]
  /** @throws if there is no such entry */
  read(key: string): Buffer
}

type Opened = Storage & {
  readonly files: Readonly<Record<'meta.json' | 'state.bin' | 'SHA256SUMS.sealed', Buffer>>
  /** The active key of the keyring, and its number. */
  readonly key: crypto.KeyObject
  readonly term: number
}

/** Decrypts an entry that the seal has encrypted, such as `core/recovery-key`. */
type Unseal = (name: string) => Promise<Buffer>

/** An encrypted value starts with the key's term (4 bytes) and the format (1 byte). */
export const HEADER_BYTES = 5
/** Barrier format 2 authenticates the entry's key as well as its value. */
const FORMAT = 2
export const NONCE_BYTES = 12
const TAG_BYTES = 16

/** Decrypts a snapshot in memory. The seal decrypts the root key, which decrypts the keyring. */
export async function openSnapshot(
  snapshot: Buffer,
  unwrap: Unwrap,
): Promise<Opened & { readonly unseal: Unseal }> {
  const files: Record<string, Buffer> = {}
  const extract = tar.extract()
  extract.end(gunzipSync(snapshot))
  for await (const entry of extract) files[entry.header.name] = await buffer(entry)
  const state = files['state.bin'] ?? Buffer.alloc(0)
  const stored = new Map<string, Buffer | undefined>()
  for (let entry = decodeBytes(state, 0); entry; entry = decodeBytes(state, entry.end)) {
    stored.set(String(decodeFields(entry.bytes, 1)[0]), decodeFields(entry.bytes, 2)[0])
  }
  const get = (name: string) => {
    const value = stored.get(name)
    if (value === undefined) throw new Error(`the snapshot has no entry ${name}`)
    return value
  }
  const open = (secret: Buffer, name: string) =>
    decrypt(secret, get(name).subarray(HEADER_BYTES), name)
  const unseal = (name: string) => unwrap(splitSealedValues(get(name))[0] ?? Buffer.alloc(0))
  const [rootKey] = JSON.parse(String(await unseal('core/hsm/barrier-unseal-keys')))
  const keyring = JSON.parse(String(open(Buffer.from(rootKey, 'base64'), 'core/keyring')))
  const { Term: term, Value } = keyring.Keys.at(-1)
  const key = Buffer.from(Value, 'base64')
  return {
    files: files as Opened['files'],
    keys: [...stored.keys()],
    read: (name) => open(key, name),
    unseal,
    key: crypto.createSecretKey(key),
    term,
  }
}

/**
 * Appends entries to a snapshot, in constant memory. The sealed checksums become stale, so only a
 * forced restore accepts the result.
 * @param entries should be sorted by key, which BoltDB inserts much faster
 * @param folder holds a temporary file, because tar needs the size before the content
 * @returns the new snapshot, and the size of its storage in bytes
 */
export async function extendSnapshot(
  opened: Opened,
  entries: Iterable<Entry>,
  folder: string,
  signal?: AbortSignal,
): Promise<{ readonly content: Readable; readonly bytes: number }> {
  const { files } = opened
  const path = join(folder, 'state.bin')
  const sum = crypto.createHash('sha256')
  let bytes = 0
  function* state() {
    for (const chunk of encodeStateChunks(opened, entries)) {
      sum.update(chunk)
      bytes += chunk.length
      yield chunk
    }
  }
  // Forces frequent full garbage collections: V8 does not count the native memory of the ciphers.
  setFlagsFromString('--heap-growing-percent=10')
  await pipeline(Readable.from(state(), { highWaterMark: 2 }), createWriteStream(path), {
    ...(signal && { signal }),
  }).finally(() => setFlagsFromString('--heap-growing-percent=0'))
  const meta = JSON.stringify({ ...JSON.parse(String(files['meta.json'])), Size: bytes })
  const sums = `${crypto.hash('sha256', meta)}  meta.json\n${sum.digest('hex')}  state.bin\n`
  const archive = tar.pack()
  const add = (name: string, size: number, source: Readable) =>
    pipeline(source, archive.entry({ name, size }))
  const addText = (name: string, text: Buffer) => add(name, text.length, Readable.from(text))
  // Add the entries sequentially: a queued entry would throw if the upload is aborted.
  const pack = async () => {
    await addText('meta.json', Buffer.from(meta))
    await add('state.bin', bytes, createReadStream(path, { highWaterMark: CHUNK_BYTES }))
    await addText('SHA256SUMS', Buffer.from(sums))
    await addText('SHA256SUMS.sealed', files['SHA256SUMS.sealed'])
    archive.finalize()
  }
  // Ciphertext does not compress.
  const content = createGzip({ level: 0, chunkSize: CHUNK_BYTES })
  Promise.all([pack(), pipeline(archive, content)]).catch((error) => content.destroy(error))
  return { content, bytes }
}

const CHUNK_BYTES = 2 ** 20

/** Yields `state.bin`: length-prefixed protobuf messages with key (field 1) and value (field 2). */
function* encodeStateChunks(
  { files, key, term }: Opened,
  entries: Iterable<Entry>,
): Generator<Buffer> {
  yield files['state.bin']
  const header = [0, 0, 0, term, FORMAT]
  const nonce = crypto.randomBytes(NONCE_BYTES)
  let parts: Buffer[] = []
  let bytes = 0
  for (const [name, value] of entries) {
    nonce.writeUInt32BE((nonce.readUInt32BE() + 1) >>> 0)
    const aad = Buffer.from(name)
    const cipher = crypto.createCipheriv('aes-256-gcm', key, nonce).setAAD(aad)
    const text = cipher.update(value)
    cipher.final()
    const valueBytes = HEADER_BYTES + NONCE_BYTES + text.length + TAG_BYTES
    const beforeKey = [0x0a, ...encodeVarint(aad.length)]
    const beforeValue = [0x12, ...encodeVarint(valueBytes)]
    const length = beforeKey.length + aad.length + beforeValue.length + valueBytes
    parts.push(
      Buffer.from([...encodeVarint(length), ...beforeKey]),
      aad,
      Buffer.from([...beforeValue, ...header, ...nonce]),
      text,
      cipher.getAuthTag(),
    )
    bytes += length
    if (bytes < CHUNK_BYTES) continue
    yield Buffer.concat(parts)
    parts = []
    bytes = 0
  }
  yield Buffer.concat(parts)
}

/** Decrypts AES-256-GCM. @param encrypted nonce, ciphertext and tag */
export function decrypt(secret: Uint8Array, encrypted: Buffer, aad = ''): Buffer {
  const cipher = crypto.createDecipheriv('aes-256-gcm', secret, encrypted.subarray(0, NONCE_BYTES))
  cipher.setAAD(Buffer.from(aad)).setAuthTag(encrypted.subarray(-TAG_BYTES))
  return Buffer.concat([cipher.update(encrypted.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()])
}
