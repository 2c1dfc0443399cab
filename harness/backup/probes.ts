import { randomBytes, X509Certificate } from 'node:crypto'
import { type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { markForeign } from '../lib/foreign-text.ts'
import { minutes } from '../lib/time.ts'
import type { MountProbe } from './record/contents.ts'

/** How to test a type of mount without any external system. */
type Use = {
  /** The API path below the mount that lists its keys, roles or users. */
  readonly folder: string
  readonly noun: string
  /**
   * Uses one key or role. If unset, the item is only read.
   * @returns `undefined` if the item is unsuitable for the test
   */
  readonly use?: (
    api: VaultApi,
    url: string,
    name: string,
    item: never,
  ) => Promise<MountProbe | undefined>
}

const role = (folder: string): Use => ({ folder, noun: 'role' })

/** Keyed by mount type. Auth methods have the prefix `auth/`, because `aws` is also an engine. */
const USES: Readonly<Record<string, Use>> = {
  transit: { folder: 'keys', noun: 'key', use: encryptAndDecrypt },
  pki: { folder: 'roles', noun: 'role', use: issueCertificate },
  totp: { folder: 'keys', noun: 'key', use: generateCode },
  aws: role('roles'),
  azure: role('roles'),
  consul: role('roles'),
  database: role('roles'),
  kubernetes: role('roles'),
  ldap: role('static-role'),
  nomad: role('role'),
  openldap: role('static-role'),
  rabbitmq: role('roles'),
  ssh: role('roles'),
  'auth/approle': role('role'),
  'auth/aws': role('role'),
  'auth/azure': role('role'),
  'auth/cert': role('certs'),
  'auth/gcp': role('role'),
  'auth/jwt': role('role'),
  'auth/kubernetes': role('role'),
  'auth/ldap': { folder: 'groups', noun: 'group' },
  'auth/oidc': role('role'),
  'auth/okta': { folder: 'groups', noun: 'group' },
  'auth/radius': { folder: 'users', noun: 'user' },
  'auth/userpass': { folder: 'users', noun: 'user' },
}

/** The maximum number of keys or roles to try for each mount. */
const CANDIDATES = 10

/**
 * Uses a secrets engine or an auth method once. Only an error of the server (5xx) or a wrong result
 * is a failure. A refusal (4xx) follows from the token or the settings, and leaves it unchecked.
 * @param url the mount's path, including its namespace
 * @param type `transit`, `auth/approle`
 * @returns `missing` when the server has no plugin for it
 * @throws {RequestFailed} when the server does not respond
 */
export async function probe(
  api: VaultApi,
  url: string,
  type: string,
): Promise<MountProbe | 'missing'> {
  try {
    const use = USES[type]
    if (use !== undefined) return await useOne(api, url, use)
    await ask(api, `${url}?help=1`)
    return unchecked('there is no check for this type')
  } catch (error) {
    if (!(error instanceof VaultError)) throw error
    if (error.errors.some((text) => text.includes('backend is nil'))) return 'missing'
    return classifyProbeError(error)
  }
}

async function useOne(api: VaultApi, url: string, { folder, noun, use }: Use): Promise<MountProbe> {
  const names = (await list(api, `${url}${folder}`)).filter((name) => !name.endsWith('/'))
  let result = unchecked(`it has no ${names.length > 0 ? 'suitable ' : ''}${noun}`)
  for (const name of names.slice(0, CANDIDATES)) {
    const item = await ask<never>(api, `${url}${folder}/${name}`)
    if (use === undefined) return used(`read a ${noun}`)
    result = (await use(api, url, name, item).catch(classifyProbeError)) ?? result
    if (result.outcome !== 'unchecked') break
  }
  return result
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

type PkiRole = { allowed_domains?: string[]; allow_subdomains: boolean }

async function issueCertificate(api: VaultApi, url: string, name: string, role: PkiRole) {
  // Without an issuer, some releases respond with 500.
  if ((await list(api, `${url}keys`)).length === 0) return unchecked('it has no CA key')
  const [domain = 'localhost'] = role.allowed_domains ?? []
  const common_name = `${role.allow_subdomains ? 'test.' : ''}${domain.replaceAll('*', 'test')}`
  type Issued = { certificate: string; issuing_ca: string }
  const issued = await ask<Issued>(api, `${url}issue/${name}`, { common_name, ttl: '1m' })
  const { publicKey } = new X509Certificate(issued.issuing_ca)
  return new X509Certificate(issued.certificate).verify(publicKey)
    ? used('issued a certificate')
    : failed('its certificate does not match its CA')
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

/** Joins the errors of a response, which may be a multi-line list, into one line. */
export const formatVaultErrors = ({ errors, status }: VaultError): string =>
  markForeign(
    errors
      .join('; ')
      .replace(/^\d+ errors? occurred:\s*\*/, '')
      .replace(/\s+/g, ' ')
      .trim(),
  ) || `status ${status}`

/** The request timeout. Listing 200,000 secrets takes far longer than the default of 5 s. */
const REQUEST_MS = minutes(5)

/** Sends a GET, or with a body a POST, and returns the response's `data`. @throws {VaultError} */
export async function ask<T>(api: VaultApi, path: string, body?: object): Promise<T> {
  const options = { body, withinMs: REQUEST_MS }
  return (await api.call<{ data: T } | undefined>(body ? 'POST' : 'GET', path, options))?.data as T
}

/** Lists the URL-encoded names in a folder. Folders end with a slash. @throws {VaultError} */
export async function list(api: VaultApi, path: string): Promise<readonly string[]> {
  try {
    const { keys = [] } = await ask<{ keys?: readonly string[] }>(api, `${path}?list=true`)
    return keys.map(encodePath)
  } catch (error) {
    // Vault answers the listing of an empty folder with a 404 that has no error messages.
    if (error instanceof VaultError && error.status === 404 && error.errors.length === 0) return []
    throw error
  }
}

/** Encodes a path for a URL, and keeps its slashes. */
export const encodePath = (path: string): string => encodeURIComponent(path).replaceAll('%2F', '/')
