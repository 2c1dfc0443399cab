import { hash } from 'node:crypto'
import { z } from 'zod'
import { list } from '../../lib/schemas.ts'

/** Keys within a mount that the server creates by itself. */
const SERVER_ENTRIES = [
  /^[0-9a-f-]{36}\/(archive\/metadata|policy\/metadata|config|salt|upgrading)$/, // a new KV version 2
  /^(oidc_provider|oidc_tokens|packer\/(buckets|group|local-aliases))\/|^casesensitivity$/, // identity
  /^((?=[a-z\d]*[A-Z])[A-Za-z\d]{24}|[0-9a-f]{40})\//, // the cubbyhole of a token
  /^(salt|config\/(legacyMigrationBundleLog|migrationLog|auto-tidy-last-run))$/, // a new PKI or SSH
]

/** Returns whether a key within a mount does not count as user data. */
export const isWrittenByServer = (key: string): boolean =>
  SERVER_ENTRIES.some((entry) => entry.test(key))

/** Keys that expire, that the server tidies, or that only accompany a counted key. */
const UNCOUNTED = [
  /\/([0-9a-f]{2}[-:]){7,}[0-9a-f]{2}$|^(unified-)?(crls\/([0-9a-f-]{36}|config$)|delta-wal\/)/, // PKI
  /^acme\/(accounts|account-thumbprints|validations|eab)\//,
  /^(secret_id|accessor|role_id|otp)(_local)?\/[0-9a-f]{40}/, // AppRole, and SSH passwords
  /^wal\/[0-9a-f-]{36}$|^(whitelist\/identity|blacklist\/roletag)\//, // rotations, and AWS logins
]

/**
 * What is counted in each mount, by storage key. The first match wins. The list is fixed, because
 * the keys of KV version 1 are the names of secrets, which a record must not hold.
 */
const KINDS = [
  ['secrets', /^[0-9a-f-]{36}\/metadata\//],
  ['versions', /^[0-9a-f-]{36}\/versions\//],
  ['keys', /^(policy|key|config\/key)\//],
  ['issuers', /^config\/issuer\//],
  ['roles', /^((static-)?roles?|roleset|cert)\//],
  ['users', /^user\//],
  ['groups', /^group\//],
  ['entries', /^/],
] as const

/** The number of entities and their groups is estimated from the size of their storage buckets. */
export const ItemKind = z.enum([...KINDS.map(([kind]) => kind), 'identities (estimated)'])
export type ItemKind = z.infer<typeof ItemKind>

/** Returns what a key of user data counts as, unless it can disappear without a loss. */
export function classifyKey(key: string): ItemKind | undefined {
  if (UNCOUNTED.some((pattern) => pattern.test(key))) return undefined
  return KINDS.find(([, pattern]) => pattern.test(key))?.[0]
}

/**
 * Returns a short hash that identifies a transit key by its name, or a PKI key or issuer by its UUID.
 * A transit key is recognized by its archive entry, because many engines have entries below `policy/`.
 */
export function identifyKey(mount: string, key: string): string | undefined {
  const isKey = /^archive\/[\w.-]+$|^config\/(key|issuer)\/[0-9a-f-]{36}$/.test(key)
  return isKey ? hash('sha256', `${mount}/${key}`).slice(0, 12) : undefined
}

/** The lasting data that is in no mount of the user, by storage key within its namespace. */
const OTHER_KINDS = [
  ['namespaces', /^core\/namespaces\//],
  ['plugins', /^core\/plugin-catalog\//],
  ['password policies', /^sys\/password_policy\//],
  ['quotas', /^sys\/quotas\/(rate-limit|lease-count)\//],
  ['token roles', /^sys\/token\/roles\//],
  ['MFA methods', /^sys\/login-mfa\/method\//],
  ['MFA enforcements', /^sys\/login-mfa\/enforcement\//],
  ['MFA enrollments', /^sys\/mfa\/totpkeys\//],
  ['OIDC clients', /^logical\/[^/]+\/oidc_provider\/client\//],
  ['OIDC providers', /^logical\/[^/]+\/oidc_provider\/provider\/(?!default$)/],
  ['OIDC keys', /^logical\/[^/]+\/oidc_tokens\/named_keys\/(?!default$)/],
  ['OIDC roles', /^logical\/[^/]+\/oidc_tokens\/roles\//],
] as const

export const OtherKind = z.enum(OTHER_KINDS.map(([kind]) => kind))
export type OtherKind = z.infer<typeof OtherKind>

/** Returns what a storage key counts as, if it is lasting data outside of the user's mounts. */
export function classifyOtherKey(key: string): OtherKind | undefined {
  const local = key.replace(/^namespaces\/[^/]+\//, '')
  return OTHER_KINDS.find(([, pattern]) => pattern.test(local))?.[0]
}

/** The usable versions of a transit key, from `first` on. The times are seconds since 1970. */
export const KeyVersions = z.strictObject({ first: z.int(), createdAt: list(z.int()) })
export type KeyVersions = z.infer<typeof KeyVersions>

/** How many certificates and revocations of a PKI expire on each day since 1970. */
export const Expiries = list(
  z.strictObject({ kind: z.enum(['certificates', 'revocations']), day: z.int(), count: z.int() }),
)

/** A key, role or issuer that has worked in a test. `expiresAt` is in milliseconds since 1970. */
const Working = z.strictObject({
  id: z.string(),
  versions: KeyVersions.optional(),
  expiresAt: z.number().optional(),
})

const InventoryMount = z.strictObject({
  /** The mount's UUID. */
  id: z.string(),
  items: z.partialRecord(ItemKind, z.int()),
  /** See {@link identifyKey}. Unset without keys, and if the snapshot has too many to record. */
  keyIds: list(z.string()).optional(),
  /** The path, including the namespace. */
  path: z.string().optional(),
  /** The number of KV secrets of either version. */
  secrets: z.int().optional(),
  /** The secrets that are neither deleted nor destroyed. Unset if too few were read. */
  values: z.int().optional(),
  working: list(Working).optional(),
  /** The issuers that did not sign in the test. A tidy may delete them when they have expired. */
  unusedIssuers: list(Working.omit({ versions: true })).optional(),
  expiries: Expiries.optional(),
})
export type InventoryMount = z.infer<typeof InventoryMount>

/** What a cluster stores. The file alone gives the counts; the optional fields need a restore. */
export const Inventory = z.strictObject({
  mounts: list(InventoryMount),
  /** The ACL policies of all namespaces, without the built-in ones. */
  policies: z.int(),
  others: z.partialRecord(OtherKind, z.int()).optional(),
  clusterId: z.string().optional(),
  /** Whether a token could list the mounts. If not, `mounts` lacks the empty ones. */
  hasAllMounts: z.boolean().optional(),
  /** Whether a test has read the storage, and has found nothing damaged. */
  isIntact: z.boolean().optional(),
  /** When the snapshot of a test was saved, in milliseconds since 1970. */
  savedAt: z.number().optional(),
})
export type Inventory = z.infer<typeof Inventory>

/** Compares the cluster IDs. They are encrypted, so without a restore a common mount decides. */
export function isSameCluster(one: Inventory, other: Inventory): boolean {
  if (one.clusterId && other.clusterId) return one.clusterId === other.clusterId
  const ids = new Set(one.mounts.map(({ id }) => id))
  return ids.size === 0 || other.mounts.some(({ id }) => ids.has(id))
}
