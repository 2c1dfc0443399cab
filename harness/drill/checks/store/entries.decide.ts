/** Reads the entries of mounts and of the server. One that has no reader here is read field by field. */

import { createHmac, createPublicKey, hash, X509Certificate } from 'node:crypto'
import { canonicalPolicy, canonicalSetting } from '../../../cluster/vault/canonical.ts'
import { conceal, concealFields, createItem, type Items } from './item.ts'
import { type Entry, getPrefix, locateMount, type Store } from './store.ts'

/** The fields that a server writes by itself, or for each request. */
const OWN_FIELDS =
  /^(last_?(modified|updated?)\w*|modified|(backup|restore)_info|hmac_key|secret_id_prefix|(next_)?signing_key|key_ring|next_rotation|\w+_vault_rotation)$/i

/** userpass and cert repeat a `token_…` field under one of these, if its older name was used. */
const COPIES = /^(Policies|TTL|MaxTTL|Period|BoundCIDRs)$/

/** Go accepts keys and certificates that Node cannot parse. */
function tryToParse<Parsed>(parse: () => Parsed): Parsed | undefined {
  try {
    return parse()
  } catch {
    return undefined
  }
}

/** @param stored the entry's fields, if the caller has changed any */
export function readEntry(
  store: Store,
  { storageKey, noun }: Entry,
  stored = store.readJson(storageKey),
) {
  const fields = stored ?? { value: store.read(storageKey)?.toString('base64') }
  const set = Object.entries(canonicalSetting(fields)).filter(
    ([name]) => !OWN_FIELDS.test(name) && !(COPIES.test(name) && 'token_policies' in fields),
  )
  return createItem({ noun }, concealFields(Object.fromEntries(set)))
}

/** A policy of OpenBao can also expire, or require check-and-set. */
export function readPolicy(store: Store, { namespace, name, storageKey }: Entry): Items {
  type Policy = { Raw: string; Expiration?: string; CASRequired?: boolean }
  const { Raw = '', Expiration = '', CASRequired } = store.readJson<Policy>(storageKey) ?? {}
  const fields = { text: canonicalPolicy(Raw), expiration: Expiration, cas_required: CASRequired }
  const expiresAt = Math.max(0, Date.parse(Expiration)) || undefined
  return { [`${namespace}${name}`]: createItem({ expiresAt }, concealFields(fields)) }
}

/** The server rotates the password of a static role. */
export function readStaticRole(store: Store, entry: Entry): Items {
  const { static_account: account = {}, ...role } = store.readJson(entry.storageKey) ?? {}
  const fields = Object.entries({ ...role, ...(account as object) }).filter(
    ([name]) => !/password$|private_key$|^last_|^next_/.test(name),
  )
  return { [entry.path]: readEntry(store, entry, Object.fromEntries(fields)) }
}

/** The password is an item of its own, because a restore has to replace it. */
export function readConnection(store: Store, entry: Entry): Items {
  const { connection_details: details, ...rest } = store.readJson(entry.storageKey) ?? {}
  const { password, ...settings } = (details ?? {}) as Record<string, unknown>
  return {
    [entry.path]: readEntry(store, entry, { ...rest, ...settings }),
    [`${entry.path}/password`]: createItem({ isFree: true }, concealFields({ password })),
  }
}

/** Returns a transit key, and an item for each version that can decrypt. */
export function readTransitKey(store: Store, entry: Entry): Items {
  type Key = { keys?: Record<string, object> } & Record<string, unknown>
  const { keys = {}, ...stored } = store.readJson<Key>(entry.storageKey) ?? {}
  const { latest_version, archive_version, ...settings } = stored
  const versions = Object.entries(keys).map(([number, version]) => {
    const about = { noun: 'version', label: `version ${number}`, owner: entry.path }
    return [`${entry.path}?version=${number}`, createItem(about, concealFields(version))] as const
  })
  // The oldest version tells a key from a new one with the same name.
  const key = readEntry(store, entry, { ...settings, 'key material': versions[0]?.[1] })
  return { [entry.path]: key, ...Object.fromEntries(versions) }
}

/** Returns the secret IDs of an AppRole. Their storage keys have an HMAC of the role's name. */
export function readSecretIds(store: Store, role: Entry, secretIds: readonly Entry[]): Items {
  const { hmac_key: key = '' } = store.readJson<{ hmac_key?: string }>(role.storageKey) ?? {}
  const folder = createHmac('sha256', key)
    .update(role.name ?? '')
    .digest('hex')
  const items = secretIds
    .filter((each) => each.key.includes(`/${folder}/`))
    .map(({ storageKey }) => {
      type SecretId = { expiration_time: string; secret_id_num_uses?: number }
      const { expiration_time = '', secret_id_num_uses } =
        store.readJson<SecretId>(storageKey) ?? {}
      const end = Math.max(0, Date.parse(expiration_time)) || undefined
      const expiresAt = secret_id_num_uses ? 0 : end
      const names = { noun: 'secret ID', owner: role.path, alone: `${role.path}/secret-id` }
      const about = { ...names, isFree: true, expiresAt }
      return [`${role.path}${conceal(storageKey)}`, createItem(about)]
    })
  return Object.fromEntries(items)
}

/** Returns a certificate, with its revocation. `tidy` removes one that has expired. */
export function readCertificate(store: Store, entry: Entry): Items {
  const [prefix, serial] = [getPrefix(entry), entry.name]
  const der = store.read(`${prefix}certs/${serial}`)
  const expiresAt = der && tryToParse(() => new X509Certificate(der).validToDate.getTime())
  const state = store.read(`${prefix}revoked/${serial}`) ? 'revoked' : 'valid'
  return { [entry.path]: createItem({ noun: 'certificate', isFree: true, expiresAt }, { state }) }
}

/**
 * Returns the other entries of a PKI mount. An import gives an issuer or a key a new ID, so the
 * serial number and the hash of the public key stand for those IDs.
 */
export function readPkiSettings(store: Store, entries: readonly Entry[]): Items {
  const names = new Map<unknown, string | undefined>()
  for (const { noun, name, storageKey } of entries) {
    const { certificate, private_key } = store.readJson<Record<string, string>>(storageKey) ?? {}
    if (noun === 'issuer' && certificate) {
      names.set(
        name,
        tryToParse(() => new X509Certificate(certificate).serialNumber),
      )
    }
    if (noun === 'key' && private_key) {
      const key = tryToParse(() =>
        createPublicKey(private_key).export({ type: 'spki', format: 'der' }),
      )
      names.set(name, key && hash('sha256', key).slice(0, 16))
    }
  }
  const items = entries.map((entry) => {
    const stored = store.readJson(entry.storageKey)
    const fields = Object.entries(stored ?? {})
      .filter(([name]) => name !== 'ca_chain' && name !== 'version') // the server sets them
      .map(([name, value]) => [name, names.get(value) ?? value])
    const known = names.get(entry.name)
    const name = known ? `${locateMount(entry)}${entry.noun}s/${known}` : entry.path
    return [name, readEntry(store, entry, stored && Object.fromEntries(fields))]
  })
  return Object.fromEntries(items)
}
