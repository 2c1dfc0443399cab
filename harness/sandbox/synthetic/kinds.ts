/**
 * Generates the storage entries for each kind of synthetic data, and reads them back through the
 * API. The storage formats are internal, but the same in Vault and OpenBao.
 */

import * as crypto from 'node:crypto'
import { listKeys, type VaultApi } from '../../cluster/vault/api.ts'
import { encodeField, encodeInteger } from '../../lib/protobuf.ts'
import { SYNTHETIC } from '../../spec/amounts.ts'
import { type Entry, NONCE_BYTES, type Storage } from './barrier.ts'

type Secrets = {
  readonly count: number
  readonly valueBytes: number
  /** The number of secrets in each folder. Defaults to 1,000. */
  readonly perFolder?: number
}

const digits = (number: number, length: number): string => String(number).padStart(length, '0')

const buildSecretPath = (i: number, { perFolder = 1000 }: Secrets) =>
  [SYNTHETIC, digits(Math.floor(i / perFolder), 5), digits(i, 8)] as const

/**
 * Yields the entries of KV version 2 secrets. That engine encrypts each path segment with a key
 * derived from its folder, and stores each version under a salted hash.
 * @param mountId the mount's UUID; an earlier write must have created its key and salt
 */
export function* generateSecretEntries(
  { keys, read }: Storage,
  mountId: string,
  secrets: Secrets,
): Generator<Entry> {
  const { count, valueBytes, perFolder = 1000 } = secrets
  if (count === 0) return
  const policy = keys.find(
    (key) => key.startsWith(`logical/${mountId}/`) && key.endsWith('/policy/metadata'),
  )
  if (policy === undefined) throw new Error('the storage of secret/ has no path encryption key')
  const base = policy.replace('/policy/metadata', '')
  const mountKey = Buffer.from(JSON.parse(String(read(policy))).keys[1].key, 'base64')
  const cipherBelow = (...folders: readonly string[]) =>
    createSegmentCipher(mountKey, [base.split('/')[2], 'metadata', ...folders].join('/'))
  const now = timestamp()
  const versions = encodeField(2, encodeInteger(1, 1), encodeField(2, encodeField(1, now)))
  const metadata = Buffer.concat([
    versions,
    encodeInteger(3, 1),
    encodeField(5, now),
    encodeField(6, now),
  ])

  const top = `${base}/metadata/${cipherBelow()(SYNTHETIC)}`
  const hideFolder = cipherBelow(SYNTHETIC)
  const folders = Array.from({ length: Math.ceil(count / perFolder) }, (_, n) => {
    const [, name] = buildSecretPath(n * perFolder, secrets)
    return [hideFolder(name), name, n * perFolder] as const
  })
  for (const [hidden, name, first] of folders.sort(byKey)) {
    const hide = cipherBelow(SYNTHETIC, name)
    const length = Math.min(perFolder, count - first)
    const inside = Array.from({ length }, (_, n): Entry => {
      const place = buildSecretPath(first + n, secrets)
      const value = Buffer.concat([encodeField(1, place.join('/')), metadata])
      return [`${top}/${hidden}/${hide(place[2])}`, value]
    })
    yield* inside.sort(byKey)
  }

  const salt = String(read(`${base}/salt`))
  const version = Buffer.concat([
    encodeField(1, `{"value":"${'x'.repeat(valueBytes)}"}`),
    encodeField(2, now),
  ])
  const deriveId = (i: number) =>
    crypto.hash('sha256', `${salt}${buildSecretPath(i, secrets).join('/')}|1`)
  for (const i of sortByHash(count, deriveId)) {
    const id = deriveId(i)
    yield [`${base}/versions/${id.slice(0, 3)}/${id.slice(3)}`, version]
  }
}

/** @throws unless secret number `i` has its value, and its folder lists it */
export async function readSecret(api: VaultApi, i: number, secrets: Secrets): Promise<void> {
  const [top, folder, name] = buildSecretPath(i, secrets)
  type Response = { readonly data: { readonly data: { readonly value: string } } }
  const { data } = await api.call<Response>('GET', `secret/data/${top}/${folder}/${name}`)
  if (data.data.value !== 'x'.repeat(secrets.valueBytes)) throw new Error('the value differs')
  const names = await listKeys(api, `secret/metadata/${top}/${folder}/`)
  if (!names.includes(name)) throw new Error('the name is missing from the folder list')
}

/** Returns a convergent cipher, whose nonce is an HMAC of the text. @param context the folder */
function createSegmentCipher(mountKey: Buffer, context: string): (segment: string) => string {
  const derived = Buffer.from(crypto.hkdfSync('sha256', mountKey, '', context, 64))
  const key = crypto.createSecretKey(derived.subarray(0, 32))
  const nonceKey = crypto.createSecretKey(derived.subarray(32))
  return (segment) => {
    const hmac = crypto.createHmac('sha256', nonceKey).update(segment).digest()
    const nonce = hmac.subarray(0, NONCE_BYTES)
    const cipher = crypto.createCipheriv('aes-256-gcm', key, nonce)
    const parts = [nonce, cipher.update(segment), cipher.final(), cipher.getAuthTag()]
    return base62(`1:${Buffer.concat(parts).toString('base64')}`)
  }
}

const BASE62 = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'
/** The digits to extract with each BigInt division. Batching them avoids many slow divisions. */
const DIGITS_AT_ONCE = 8
const DIVISOR = 62n ** BigInt(DIGITS_AT_ONCE)

function base62(text: string): string {
  const codes: number[] = []
  for (let rest = BigInt(`0x${Buffer.from(text).toString('hex')}`); rest > 0; rest /= DIVISOR) {
    let part = Number(rest % DIVISOR)
    for (let i = 0; i < DIGITS_AT_ONCE; i++, part = Math.floor(part / 62)) {
      codes.push(BASE62.charCodeAt(part % 62))
    }
  }
  return String.fromCharCode(...codes.reverse()).replace(/^0+/, '')
}

const formatAccessor = (i: number): string => `${SYNTHETIC}${digits(i, 15)}`

/**
 * Yields clones of one token. Each has its own ID, accessor and lease, so it can expire or be
 * revoked.
 * @param accessor identifies the template, an orphan token in the root namespace
 */
export function* generateLeaseEntries(
  { keys, read }: Storage,
  accessor: string,
  count: number,
): Generator<Entry> {
  if (count === 0) return
  const text = (key: string) => read(key).toString('latin1')
  const lease = keys.find((key) => key.startsWith('sys/expire/id/') && text(key).includes(accessor))
  if (lease === undefined) throw new Error('the snapshot has no lease for a new token')
  const leases = lease.slice(0, lease.lastIndexOf('/'))
  const salted = lease.slice(leases.length + 1)
  const id: string = JSON.parse(text(`sys/token/id/${salted}`)).id
  const salt = text('sys/token/salt')
  const hmac = (value: string) => crypto.createHmac('sha256', salt).update(value).digest('hex')
  const hashAccessor = (value: string) => crypto.hash('sha1', `${salt}${value}`)
  const seed = crypto.randomUUID()
  const prefix = id.slice(0, id.indexOf('.') + 1)
  const deriveId = (i: number) =>
    `${prefix}${crypto.hash('sha256', `${seed}${i}`)}`.slice(0, id.length)
  const createCopier = (key: string) => {
    const model = text(key)
    return (i: number, hashed = hmac(deriveId(i))) => {
      const copy = model
        .replaceAll(id, deriveId(i))
        .replaceAll(accessor, formatAccessor(i))
        .replaceAll(salted, `h${hashed}`)
      return Buffer.from(copy, 'latin1')
    }
  }
  const byId = sortByHash(count, (i) => hmac(deriveId(i)))
  for (const folder of [leases, 'sys/token/id']) {
    const copy = createCopier(`${folder}/${salted}`)
    for (const i of byId) {
      const hashed = hmac(deriveId(i))
      yield [`${folder}/h${hashed}`, copy(i, hashed)]
    }
  }
  const copy = createCopier(`sys/token/accessor/${hashAccessor(accessor)}`)
  for (const i of sortByHash(count, (each) => hashAccessor(formatAccessor(each)))) {
    yield [`sys/token/accessor/${hashAccessor(formatAccessor(i))}`, copy(i)]
  }
}

/** @throws unless token number `i` exists, and has a lease */
export async function readLease(api: VaultApi, i: number): Promise<void> {
  type Response = { readonly data: { readonly accessor: string; readonly expire_time: unknown } }
  const body = { accessor: formatAccessor(i) }
  const { data } = await api.call<Response>('POST', 'auth/token/lookup-accessor', { body })
  if (data.accessor !== body.accessor || !data.expire_time) throw new Error('no lease exists')
}

const deriveUuid = (name: string): string =>
  crypto.hash('md5', name).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')

const formatEntityName = (i: number): string => `${SYNTHETIC}-${i}`

/**
 * Yields entities in the identity store's 256 buckets, chosen by the first byte of the ID's MD5.
 * @param mountId the UUID of `identity/`
 * @param accessor identifies the auth method of the aliases
 */
export function* generateEntityEntries(
  mountId: string,
  accessor: string,
  count: number,
): Generator<Entry> {
  const buckets = Map.groupBy(
    Array.from({ length: count }).keys(),
    (i) => crypto.hash('md5', deriveUuid(formatEntityName(i)), 'buffer')[0],
  )
  const now = timestamp()
  const namespace = 'root'
  for (const [number, members] of buckets) {
    const bucket = `packer/buckets/${number}`
    const items = members.map((i) => {
      const name = formatEntityName(i)
      const id = deriveUuid(name)
      const alias = encodeField(
        1,
        encodeField(1, deriveUuid(`alias of ${name}`)),
        encodeField(2, id),
        encodeField(4, accessor),
        encodeField(7, name),
        encodeField(8, now),
        encodeField(9, now),
        encodeField(11, namespace),
      )
      const entity = [
        alias,
        encodeField(2, id),
        encodeField(3, name),
        encodeField(5, now),
        encodeField(6, now),
      ]
      const message = encodeField(2, ...entity, encodeField(9, bucket), encodeField(12, namespace))
      const type = encodeField(1, 'type.googleapis.com/identity.Entity')
      return encodeField(2, encodeField(1, id), encodeField(2, type, message))
    })
    yield [`logical/${mountId}/${bucket}`, Buffer.concat([encodeField(1, bucket), ...items])]
  }
}

/** @throws unless entity number `i` exists, and has its alias */
export async function readEntity(api: VaultApi, i: number): Promise<void> {
  const name = formatEntityName(i)
  type Response = { readonly data: { readonly aliases: readonly { readonly name: string }[] } }
  const { data } = await api.call<Response>('GET', `identity/entity/name/${name}`)
  if (data.aliases[0]?.name !== name) throw new Error('the alias is missing')
}

const timestamp = (): Buffer => encodeInteger(1, Math.floor(Date.now() / 1000))

const byKey = ([a]: readonly [string, ...unknown[]], [b]: readonly [string, ...unknown[]]) =>
  a < b ? -1 : 1

/** Sorts the numbers below `count` by the first 24 bits of their hashes. */
function sortByHash(count: number, hashToHex: (i: number) => string): Float64Array {
  const computeRank = (i: number) => Number.parseInt(hashToHex(i).slice(0, 6), 16) * count + i
  return new Float64Array(count)
    .map((_, i) => computeRank(i))
    .sort()
    .map((rank) => rank % count)
}
