/** Sorts each stored entry into a part. Only the entries of {@link BY_SERVER} are not compared. */

import { BUILT_IN_ENGINE } from '../../../cluster/vault/mounts.ts'
import type { Part } from '../../../verdict/record/changes.ts'
import {
  readCertificate,
  readConnection,
  readEntry,
  readPkiSettings,
  readPolicy,
  readSecretIds,
  readStaticRole,
  readTransitKey,
} from './entries.decide.ts'
import { readEntities, readGroups } from './identity.decide.ts'
import { ABOUT, createItem, type Items, omitEmpty } from './item.ts'
import { readPlainSecret, readVersionedSecret } from './kv.decide.ts'
import { readLeases } from './leases.decide.ts'
import { type Entry, locateMount, type Store, type TableEntry } from './store.ts'

export const STORE_PARTS = [
  'audit-devices',
  'policies',
  'secrets-engines',
  'auth-methods',
  'secrets',
  'entries',
  'leases',
  'root-tokens',
] as const satisfies readonly Part[]

export type StoreItems = Record<(typeof STORE_PARTS)[number], Items>

/** The keys outside of mounts that a server writes by itself. */
const BY_SERVER = new RegExp(
  `^(${[
    // The server's cluster, leader and releases. The API shows the peers and autopilot's settings.
    'core/(cluster|leader|raft|versions|upgrade)/',
    'core/(lock|initialize-lock|seal-initialization-flag|migration|index-header-hmac-key|wrapping/jwtkey)$',
    // The keyring counts its uses, and the seal encrypts these keys again at a start.
    'core/((canary-)?keyring|hsm/barrier-unseal-keys|recovery-key|seal-gen-info)$',
    'core/login/', // lockouts
    'sys/(counters|billing)/',
    'sys/policy/(response-wrapping|control-group)$',
    // No request writes outside of these folders. Vault counts its certificates there, for example.
    '(?!(core|sys|logical|auth|audit)/)',
  ].join('|')})`,
)

/** These are read with the entry that they belong to, or are derived from it. */
const DEPENDENT: ReadonlySet<Entry['noun']> = new Set<Entry['noun']>([
  'table of secrets engines',
  'table of auth methods',
  'table of audit devices',
  'version of a secret',
  'archive of the key',
  'secret ID',
  'accessor of a secret ID',
  'index of a role ID',
  'token',
  'accessor of a token',
  'index of a child token',
  'lease',
  'index of a lease',
  'revocation list',
  'bucket of aliases',
  'one-time password',
  'internal state',
])

const TABLE_PARTS = {
  mounts: 'secrets-engines',
  auth: 'auth-methods',
  audit: 'audit-devices',
} as const

/** @param term the number of the newest key of the keyring */
export function sortIntoParts(store: Store, term: number): StoreItems {
  // A user chooses the names, so `constructor` must be a name like any other.
  const empty = STORE_PARTS.map((part) => [part, Object.create(null)])
  const parts = Object.fromEntries(empty) as StoreItems
  const add = (part: keyof StoreItems, items: Items) => Object.assign(parts[part], items)
  for (const mount of store.tables.filter(({ type }) => !BUILT_IN_ENGINE.test(type))) {
    parts[TABLE_PARTS[mount.table]][`${mount.namespace}${mount.path}`] = describeMount(mount)
  }
  const { leases, rootTokens } = readLeases(store)
  add('leases', leases)
  add('root-tokens', rootTokens)
  add('entries', { 'sys/rotate': createItem({ noun: 'encryption key' }, { term }) })

  for (const entries of Map.groupBy(store.entries, locateMount).values()) {
    const secretIds = entries.filter(({ noun }) => noun === 'secret ID')
    const ofPki: Entry[] = []
    for (const entry of entries.filter(isCompared)) {
      const { noun, mount, path } = entry
      if (noun === 'policy') add('policies', readPolicy(store, entry))
      else if (noun === 'metadata of a secret') add('secrets', readVersionedSecret(store, entry))
      else if (noun === 'secret') add('secrets', readPlainSecret(store, entry))
      else if (noun === 'internal key') add(...readInternalKey(store, entry))
      else if (noun === 'bucket of entities') add('entries', readEntities(store, entry))
      else if (noun === 'bucket of groups') add('entries', readGroups(store, entry))
      else if (noun === 'connection') add('entries', readConnection(store, entry))
      else if (noun === 'static role') add('entries', readStaticRole(store, entry))
      else if (noun.endsWith('certificate')) add('entries', readCertificate(store, entry))
      else if (mount?.type === 'pki') ofPki.push(entry)
      else if (mount?.type === 'transit' && noun === 'key') {
        add('entries', readTransitKey(store, entry))
      } else add('entries', { [path]: readEntry(store, entry) })
      if (mount?.type === 'approle' && noun === 'role') {
        add('entries', readSecretIds(store, entry, secretIds))
      }
    }
    add('entries', readPkiSettings(store, ofPki))
  }
  return parts
}

/** A cubbyhole is a part of its token. */
const isCompared = ({ mount, noun, key }: Entry): boolean =>
  !DEPENDENT.has(noun) && (mount ? !mount.type.endsWith('cubbyhole') : !BY_SERVER.test(key))

/** The accessor alone reveals that a mount was created again, and is empty. */
function describeMount(mount: TableEntry): Items[string] {
  const { type, accessor, description, local, seal_wrap, options, config } = mount
  const all = omitEmpty({ type, accessor, description, local, seal_wrap, ...options, ...config })
  const fields = Object.entries(all).map(([name, value]) => {
    if (name.endsWith('_ttl')) return [name, Number(value) / 1e9]
    return [name, typeof value === 'object' ? JSON.stringify(value) : value]
  })
  return Object.fromEntries(fields)
}

/** A mount creates its salt at the first use, and loses it only together with the mount. */
function readInternalKey(store: Store, entry: Entry): [keyof StoreItems, Items] {
  const { mount, namespace, storageKey } = entry
  const [, auth, path] = /^(auth\/)?(.*)/.exec(mount?.path ?? '') ?? []
  const about = { noun: 'internal key', isFree: true, ...(mount && { owner: namespace + path }) }
  const item = { ...readEntry(store, entry), [ABOUT]: about }
  // The salt of an audit device goes with its device.
  if (storageKey.startsWith('audit/')) return ['entries', {}]
  return [mount ? TABLE_PARTS[auth ? 'auth' : 'mounts'] : 'entries', { [entry.path]: item }]
}
