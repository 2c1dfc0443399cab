import { createHmac, randomBytes, X509Certificate } from 'node:crypto'
import { encodePath, ignoreStatus, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import type { Collection, Mount } from '../cluster/vault/mounts.ts'
import { markForeign } from '../lib/foreign-text.ts'
import type { MountProbe } from './record/contents.ts'
import { ask, formatVaultErrors, list } from './requests.ts'

/** Uses one key or role without any external system. Returns `undefined` if it is unsuitable. */
type Use = (
  api: VaultApi,
  url: string,
  name: string,
  item: never,
) => Promise<MountProbe | undefined>

/** Keyed by mount type. The items of other types are only read. */
const USES: Readonly<Record<string, Use>> = {
  transit: encryptAndDecrypt,
  pki: issueCertificate,
  totp: generateCode,
}

/** The maximum number of keys or roles to try for each mount. */
const CANDIDATES = 10
/** The same for an upgrade test. An RSA certificate can take a second. */
const COMPARED = 100

/** Only this process has to match names, so the record gets IDs from which nobody can guess a name. */
const NAME_KEY = randomBytes(32)

/**
 * Uses a secrets engine or an auth method once. Only an error of the server (5xx) or a wrong result
 * is a failure. A refusal (4xx) follows from the token or the settings, and leaves it unchecked.
 * @param keepsEach goes on after a success, and returns the outcome of each, for an upgrade test
 * @returns `missing` when the server has no plugin for it
 * @throws {RequestFailed} when the server does not respond
 */
export async function probe(
  api: VaultApi,
  mount: Mount,
  keepsEach = false,
): Promise<MountProbe | 'missing'> {
  const { url, collection } = mount
  try {
    if (collection) return await useItems(api, mount, collection, keepsEach)
    await ask(api, `${url}?help=1`)
    return unchecked('there is no check for this type')
  } catch (error) {
    if (!(error instanceof VaultError)) throw error
    if (error.errors.some((text) => text.includes('backend is nil'))) return 'missing'
    return classifyProbeError(error)
  }
}

/** The first key or role that can be tried decides the outcome of its mount. The others are counted. */
async function useItems(
  api: VaultApi,
  { url, type }: Mount,
  { folder, noun }: Collection,
  keepsEach: boolean,
): Promise<MountProbe> {
  const listed = await list(api, `${url}${folder}`)
  const names = listed.filter((name) => !name.endsWith('/'))
  const candidates = names.toSorted().slice(0, keepsEach ? COMPARED : CANDIDATES)
  const use = USES[type] ?? (async () => used(`read a ${noun}`))
  let result = unchecked(
    candidates.length < names.length
      ? `the first ${candidates.length} of its ${noun}s are not suitable`
      : `it has no ${names.length > 0 ? 'suitable ' : ''}${noun}`,
  )
  const items = []
  let unsuitable = 0
  for (const name of candidates) {
    const found = await ask<never>(api, `${url}${folder}/${name}`)
      .then((item) => use(api, url, name, item))
      .catch(classifyProbeError)
    if (found === undefined) {
      unsuitable++
      continue
    }
    const label = `${noun} ${markForeign(decodeURIComponent(name))}`
    items.push({
      ...found,
      id: createHmac('sha256', NAME_KEY).update(name).digest('hex').slice(0, 12),
      name: label,
    })
    if (result.outcome === 'unchecked') result = found
    if (result.outcome !== 'unchecked' && !keepsEach) break
  }
  return {
    ...result,
    ...(keepsEach && { items }),
    listed: names.length,
    unsuitable,
    untried: names.length - unsuitable - items.length,
    folders: listed.length - names.length,
  }
}

type TransitKey = { type: string; derived: boolean; imported_key: boolean; soft_deleted?: boolean }

async function encryptAndDecrypt(api: VaultApi, url: string, name: string, key: TransitKey) {
  // Other keys only sign, or live in an HSM. An imported RSA key may lack its private part.
  const canDecrypt = key.type.startsWith('rsa') ? !key.imported_key : /gcm|chacha/.test(key.type)
  if (!canDecrypt || key.soft_deleted) return undefined
  const plaintext = randomBytes(16).toString('base64')
  const context = key.derived ? plaintext : undefined
  type Texts = { ciphertext: string; plaintext: string }
  const { ciphertext } = await ask<Texts>(api, `${url}encrypt/${name}`, { plaintext, context })
  const decrypted = await ask<Texts>(api, `${url}decrypt/${name}`, { ciphertext, context })
  return decrypted.plaintext === plaintext
    ? used('encrypted and decrypted')
    : failed('decryption does not return the original text')
}

type PkiRole = { allowed_domains?: string[]; allow_subdomains: boolean; issuer_ref: string }

async function issueCertificate(api: VaultApi, url: string, name: string, role: PkiRole) {
  if (!(await hasIssuer(api, url, role))) return unchecked('its role has no active issuer')
  const [domain = 'localhost'] = role.allowed_domains ?? []
  const common_name = `${role.allow_subdomains ? 'test.' : ''}${domain.replaceAll('*', 'test')}`
  type Issued = { certificate: string; issuing_ca: string }
  const issued = await ask<Issued>(api, `${url}issue/${name}`, { common_name, ttl: '1m' })
  const { publicKey } = new X509Certificate(issued.issuing_ca)
  return new X509Certificate(issued.certificate).verify(publicKey)
    ? used('issued a certificate')
    : failed('its certificate does not match its CA')
}

/** The server responds with 500 to a role whose issuer is retired, deleted or not yet signed. */
async function hasIssuer(api: VaultApi, url: string, { issuer_ref }: PkiRole): Promise<boolean> {
  type Listing = { key_info?: Record<string, { issuer_name: string; is_default: boolean }> }
  const listing = await ask<Listing>(api, `${url}issuers?list=true`).catch(ignoreStatus(404))
  const exists = Object.entries(listing?.key_info ?? {}).some(([id, issuer]) =>
    [id, issuer.issuer_name, issuer.is_default && 'default'].includes(issuer_ref),
  )
  if (!exists) return false
  const { usage } = await ask<{ usage: string }>(api, `${url}issuer/${encodePath(issuer_ref)}`)
  return usage.includes('issuing-certificates')
}

async function generateCode(api: VaultApi, url: string, name: string) {
  await ask(api, `${url}code/${name}`)
  return used('generated a code')
}

const used = (text: string): MountProbe => ({ outcome: 'used', text })
const failed = (text: string): MountProbe => ({ outcome: 'failed', text })
const unchecked = (text: string): MountProbe => ({ outcome: 'unchecked', text })

function classifyProbeError(error: unknown): MountProbe {
  if (!(error instanceof VaultError)) throw error
  if (error.status === 403) return unchecked('the token may not use it')
  const text = formatVaultErrors(error)
  return error.status >= 500 ? failed(text) : unchecked(text)
}
