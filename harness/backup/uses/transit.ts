import { randomBytes } from 'node:crypto'
import type { KeyVersions } from '../../cluster/snapshot/inventory.ts'
import { ask, classifyError } from '../requests.ts'
import { EXTERNAL_KEY, failed, idle, type Place, type Tried, type Use, used } from './use.ts'

/** A symmetric key has its creation time in seconds, and any other has it as a date. */
type Versions = Readonly<Record<string, number | { readonly creation_time: string }>>

type TransitKey = {
  readonly type: string
  readonly derived: boolean
  readonly imported_key: boolean
  readonly soft_deleted?: boolean
  readonly supports_decryption: boolean
  readonly supports_signing: boolean
  readonly auto_rotate_period: number
  readonly min_decryption_version: number
  readonly latest_version: number
  readonly keys?: Versions
}

/** Uses a transit key for its purpose, and lists the versions that can decrypt or verify. */
export const useTransitKey: Use = async (place, name) => {
  const key = await ask<TransitKey>(place.api, `${place.url}keys/${name}`)
  if (/^(managed|external)/.test(key.type)) return EXTERNAL_KEY
  const versions = listVersions(key, key.keys ?? (await readStoredVersions(place, name)), place)
  if (key.soft_deleted) return { ...idle('it is soft-deleted'), versions }
  const tried = await makeRoundTrip(place, name, key).catch(classifyError)
  const isPublicOnly = key.imported_key && tried.text.includes('private')
  return { ...(isPublicOnly ? idle('it has only a public key') : tried), versions }
}

async function makeRoundTrip({ api, url }: Place, name: string, key: TransitKey): Promise<Tried> {
  const input = randomBytes(16).toString('base64')
  const context = key.derived ? input : undefined
  const call = (verb: string, body: object) =>
    ask<Readonly<Record<string, unknown>>>(api, `${url}${verb}/${name}`, { ...body, context })
  if (key.supports_decryption) {
    const { ciphertext } = await call('encrypt', { plaintext: input })
    const { plaintext } = await call('decrypt', { ciphertext })
    return plaintext === input
      ? used('encrypted and decrypted')
      : failed('decryption does not return the original text')
  }
  const mac = key.type.endsWith('cmac') ? 'cmac' : 'hmac'
  const [verb, field] = key.supports_signing ? ['sign', 'signature'] : [mac, mac]
  const { [field]: proof } = await call(verb, { input })
  const { valid } = await call('verify', { input, [field]: proof })
  return valid ? used('signed and verified') : failed('it does not accept its own signature')
}

/** The API does not list the versions of an HMAC key. */
async function readStoredVersions({ api, storage }: Place, name: string) {
  if (storage === undefined) return undefined
  const { value } = await ask<{ value: string }>(api, `sys/raw/${storage}policy/${name}`)
  const { keys } = JSON.parse(value) as { keys: Record<string, { creation_time: number }> }
  return Object.fromEntries(Object.entries(keys).map(([n, each]) => [n, each.creation_time]))
}

function listVersions(
  { min_decryption_version, latest_version, auto_rotate_period }: TransitKey,
  versions: Versions | undefined,
  { savedAt }: Place,
): KeyVersions | undefined {
  if (versions === undefined) return undefined
  const first = Math.max(1, min_decryption_version)
  const createdAt = Array.from({ length: latest_version - first + 1 }, (_, i) => {
    const version = versions[first + i] ?? 0
    if (typeof version === 'number') return version
    return Math.floor(Date.parse(version.creation_time) / 1000)
  })
  // The restored server rotates a key that is due. The cluster will not have that version.
  if (auto_rotate_period > 0 && Number(createdAt.at(-1)) * 1000 > savedAt) createdAt.pop()
  return { first, createdAt }
}
