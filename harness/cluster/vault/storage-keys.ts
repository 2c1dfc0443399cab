/** Gives a storage key the words of an operator. Vault and OpenBao have the same layout. */

import type { Mount } from './mounts.ts'

export type StorageMount = Pick<Mount, 'id' | 'namespace' | 'path' | 'type'>

/** What a storage entry holds. */
export type NamedEntry = {
  /** Unset for an entry of the server itself, such as a policy or a token. */
  readonly mount: StorageMount | undefined
  /** The namespace, such as `team/`. Empty in the root namespace, and if it is unknown. */
  readonly namespace: string
  /** The key within the mount, or else within the namespace. */
  readonly key: string
  /** Such as `role`. It comes from a fixed list, so any record may hold it. */
  readonly noun: Noun
  /** The name that a user has chosen. Unset if the key has only a hash. For `entry`, the key. */
  readonly name: string | undefined
  /** The API path that reads the item, or else the key, each with its namespace and mount. */
  readonly path: string
}

/** A key, its noun, and its API path if that differs. The first group of the key is the name. */
type Row = readonly [key: RegExp, noun: string, path?: string]

const ROLES = [/^roles?\/(.+)/, 'role', 'roles/$1'] as const
const KV_ID = '[0-9a-f-]{36}'

const OF_KV = [
  [new RegExp(`^${KV_ID}/metadata/`), 'metadata of a secret'],
  [new RegExp(`^${KV_ID}/versions/`), 'version of a secret'],
  [new RegExp(`^${KV_ID}/config$`), 'configuration', 'config'],
  [new RegExp(`^${KV_ID}/(?:salt|policy/metadata|archive/metadata)$`), 'internal key'],
  [new RegExp(`^${KV_ID}/upgrading$`), 'internal state'],
  [/^(.+)/s, 'secret'],
] as const

/** By the type of the mount. Auth methods have the prefix `auth/`, because `aws` is both. */
const OF_MOUNTS = {
  kv: OF_KV,
  generic: OF_KV,
  cubbyhole: [[/^[^/]+\/(.+)/s, 'secret', '$1']],
  transit: [
    [/^policy\/(.+)/, 'key', 'keys/$1'],
    [/^archive\/(.+)/, 'archive of the key', 'keys/$1'],
  ],
  pki: [
    ROLES,
    [/^certs\/(.+)/, 'certificate', 'cert/$1'],
    [/^revoked\/(.+)/, 'revocation of the certificate', 'cert/$1'],
    [/^config\/issuer\/(.+)/, 'issuer', 'issuers/$1'],
    [/^config\/key\/(.+)/, 'key', 'keys/$1'],
    [/^acme\//, 'internal state'],
    [/^urls$/, 'configuration', 'config/urls'],
    [/^(?:unified-)?(?:crls?(?:\/|$)|delta-(?:crl|wal))/, 'revocation list'],
    [/^config\/(?:legacyMigrationBundleLog|migrationLog|auto-tidy-last-run)$/, 'internal state'],
  ],
  database: [
    ROLES,
    [/^config\/(.+)/, 'connection'],
    [/^static-role\/(.+)/, 'static role', 'static-roles/$1'],
  ],
  totp: [
    [/^key\/(.+)/, 'key', 'keys/$1'],
    [/^used\//, 'internal state'],
  ],
  ssh: [ROLES, [/^otp\//, 'one-time password']],
  aws: [ROLES, [/^static-creds\//, 'internal state']],
  azure: [ROLES],
  consul: [[/^policy\/(.+)/, 'role', 'roles/$1']],
  kubernetes: [ROLES],
  rabbitmq: [ROLES],
  identity: [
    [/^packer\/buckets\//, 'bucket of entities'],
    [/^packer\/group\/buckets\//, 'bucket of groups'],
    [/^packer\/local-aliases\/buckets\//, 'bucket of aliases'],
    [/^oidc_tokens\/named_keys\/(.+)/, 'OIDC key', 'oidc/key/$1'],
    [/^oidc_tokens\/roles\/(.+)/, 'OIDC role', 'oidc/role/$1'],
    [/^oidc_tokens\/config\/?$/, 'configuration', 'oidc/config'],
    [/^oidc_provider\/\w+\/(.+)/, 'OIDC setting'],
    [/^(?:oidc_tokens\/public_keys\/|casesensitivity$)/, 'internal state'],
  ],
  'auth/approle': [
    [/^role_id(?:_local)?\//, 'index of a role ID'],
    [/^secret_id(?:_local)?\//, 'secret ID'],
    [/^accessor(?:_local)?\//, 'accessor of a secret ID'],
  ],
  'auth/aws': [[/^whitelist\/identity\//, 'internal state']],
  'auth/cert': [[/^cert\/(.+)/, 'role', 'certs/$1']],
} as const satisfies Readonly<Record<string, readonly Row[]>>

/** These apply to a mount of any type, after its own rows. */
const OF_ANY_MOUNT = [
  [/^role\/(.+)/, 'role'],
  [/^static-role\/(.+)/, 'static role'],
  [/^user\/(.+)/, 'user', 'users/$1'],
  [/^group\/(.+)/, 'group', 'groups/$1'],
  [/^config(?:\/.+)?$/, 'configuration'],
  [/^salt$/, 'internal key'],
  [/^wal\//, 'internal state'],
] as const

const OF_SERVER = [
  [/^sys\/policy\/(.+)/, 'policy', 'sys/policies/acl/$1'],
  [/^sys\/password_policy\/(.+)/, 'password policy', 'sys/policies/password/$1'],
  [/^sys\/quotas\/[\w-]+\/(.+)/, 'quota'],
  [/^sys\/token\/id\//, 'token'],
  [/^sys\/token\/accessor\//, 'accessor of a token'],
  [/^sys\/token\/parent\//, 'index of a child token'],
  [/^sys\/token\/roles\/(.+)/, 'token role', 'auth/token/roles/$1'],
  [/^sys\/expire\/id\//, 'lease'],
  [/^sys\/expire\/token\//, 'index of a lease'],
  [/^sys\/audited-headers-config\//, 'list of audited headers', 'sys/config/auditing'],
  [/^(?:sys\/token|audit\/[^/]+)\/salt$/, 'internal key'],
  [/^core\/(?:local-)?mounts(?:\/|$)/, 'table of secrets engines'],
  [/^core\/(?:local-)?auth(?:\/|$)/, 'table of auth methods'],
  [/^core\/(?:local-)?audit(?:\/|$)/, 'table of audit devices'],
  [/^core\/namespaces\//, 'namespace'],
  [/^core\/plugin-catalog\/(.+)/, 'plugin', 'sys/plugins/catalog/$1'],
  [/^core\/raft\/autopilot\/configuration$/, 'autopilot configuration'],
  [/^core\/keyring$/, 'keyring'],
  [/^core\/(?:master|root-key|hsm\/barrier-unseal-keys)$/, 'root key', 'sys/rotate/root'],
  [/^core\/(?:shamir-kek|recovery-key)$/, 'unseal or recovery key'],
  [/^core\/(?:seal|recovery)-config$/, 'seal configuration'],
] as const

type Rows = (typeof OF_MOUNTS)[keyof typeof OF_MOUNTS] | typeof OF_ANY_MOUNT | typeof OF_SERVER
type Noun = Rows[number][1] | 'entry'

/**
 * Returns a function that names the entry of a storage key, such as `logical/UUID/policy/cards`.
 * @param mounts as from `listMounts`
 * @param namespaces the path of each of OpenBao's namespaces, by its UUID
 */
export function createEntryNamer(
  mounts: readonly StorageMount[],
  namespaces: ReadonlyMap<string, string> = new Map(),
): (storageKey: string) => NamedEntry {
  const byId = new Map(mounts.map((mount) => [mount.id, mount]))
  return (storageKey) => {
    const [, namespaceId = '', local = ''] =
      /^(?:namespaces\/([^/]+)\/)?(.*)/s.exec(storageKey) ?? []
    const [, id = '', inMount = ''] = /^(?:logical|auth)\/([^/]+)\/(.*)/s.exec(local) ?? []
    const mount = byId.get(id)
    const namespace = mount?.namespace ?? namespaces.get(namespaceId) ?? ''
    const key = mount ? inMount : local
    const row = (mount ? listRows(mount) : OF_SERVER).find(([pattern]) => pattern.test(key))
    const name = row ? row[0].exec(key)?.[1] : key
    const below = row?.[2]?.replace('$1', () => name ?? '') ?? key
    const noun = (row?.[1] ?? 'entry') as Noun
    return { mount, namespace, key, noun, name, path: `${namespace}${mount?.path ?? ''}${below}` }
  }
}

function listRows({ path, type }: StorageMount): readonly Row[] {
  const table: Readonly<Record<string, readonly Row[]>> = OF_MOUNTS
  const name = `${path.startsWith('auth/') ? 'auth/' : ''}${type.replace(/^ns_/, '')}`
  return [...(table[name] ?? []), ...OF_ANY_MOUNT]
}

/**
 * Describes an entry, such as `transit/: the key cards`.
 * @param hasNames if false, the text has only the mount and the noun: `transit/: a key`
 */
export function describeEntry(
  { mount, namespace, noun, name }: NamedEntry,
  hasNames = true,
): string {
  const place = `${namespace}${mount?.path ?? ''}`
  const article = /^([aeiO]|un)/.test(noun) ? 'an' : 'a'
  const words =
    hasNames && name !== undefined
      ? `the ${noun} ${name}`
      : `${article} ${noun.replace(' of the ', ' of a ')}`
  return place === '' ? words : `${place}: ${words}`
}
