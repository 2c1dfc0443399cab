import { z } from 'zod'
import { Expiries, KeyVersions } from '../../cluster/snapshot/inventory.ts'
import { list } from '../../lib/schemas.ts'

/** The secrets of one KV mount, counted by the outcome of reading them. Some may be unread. */
const SecretCounts = z.strictObject({
  /** The secrets in the snapshot file, including deleted secrets of KV version 2. */
  stored: z.int(),
  /** The names that the server lists. Unset if the listing was denied or did not finish. */
  listed: z.int().optional(),
  /** The server returned a value. */
  returned: z.int(),
  /** The current version is soft-deleted, and can be undeleted. */
  deleted: z.int(),
  /** The current version is destroyed, or the secret has no version. */
  destroyed: z.int(),
  /** The server should have a value, and returned an error or nothing. */
  unreadable: z.int(),
  /** The token lacks permission to read the secret. */
  denied: z.int(),
})
export type SecretCounts = z.infer<typeof SecretCounts>

/** A test request to an engine or auth method. `text` is the action, error or skip reason. */
const Outcome = z.strictObject({
  /**
   * - `failed`: an error of the server, or a wrong result
   * - `refused`: the server declines the request, or would do so
   * - `idle`: its settings leave nothing to use, as with a retired issuer
   * - `unchecked`: the test could not try it
   */
  outcome: z.enum(['used', 'failed', 'unchecked', 'refused', 'idle']),
  text: z.string(),
})

/** A key, role, issuer or user. `id` is a hash, and only the terminal shows `name`. */
const Item = Outcome.extend({
  id: z.string(),
  name: z.string(),
  /** Such as `key` or `role`. */
  noun: z.string().optional(),
  /** Set for a transit key. */
  versions: KeyVersions.optional(),
  /** When an issuer's certificate expires, in milliseconds since 1970. */
  expiresAt: z.number().optional(),
})
export type Item = z.infer<typeof Item>

/** The `text` of an item that was read, and not used. Its ID is valid only within its test. */
export const ONLY_READ = 'read'

/** Whether a key, role or issuer has done its work, and was not only read. */
export const wasUsed = ({ outcome, text }: Item): boolean =>
  outcome === 'used' && text !== ONLY_READ

const MountProbe = Outcome.extend({
  /** Items that were only read, such as users, are listed only after an error, or for an upgrade. */
  items: list(Item).optional(),
  /** The number of the mount's keys, roles, issuers or users. */
  listed: z.int().optional(),
  /** Before format 4, the transit keys that do not encrypt and decrypt. */
  unsuitable: z.int().optional(),
  /** Before format 4, the items that were left when the probe stopped. */
  untried: z.int().optional(),
  /** Before format 4, the folders of items, which were not opened. */
  folders: z.int().optional(),
})
export type MountProbe = z.infer<typeof MountProbe>

/** A secrets engine or an auth method. If no token could see it, it has no path and no type. */
const VaultMount = z.strictObject({
  /** The mount's UUID. */
  id: z.string(),
  /** The namespace, such as `team/`. Empty for the root namespace. */
  namespace: z.string().optional(),
  /** The path within the namespace, such as `secret/` or `auth/approle/`. */
  path: z.string().optional(),
  type: z.string().optional(),
  /** The number of the mount's storage entries in the snapshot file. */
  entries: z.int(),
  /** Set only for a KV mount. */
  secrets: SecretCounts.optional(),
  /** Unset for a KV mount without errors, and for a mount that no token could see. */
  probe: MountProbe.optional(),
  /** Set for a PKI whose entries were read. */
  expiries: Expiries.optional(),
  /** The mount is in a sealed namespace. */
  isSealed: z.literal(true).optional(),
})
export type VaultMount = z.infer<typeof VaultMount>

/** The storage entries of a snapshot, counted by the outcome of reading them. */
const Entries = z.strictObject({
  stored: z.int(),
  read: z.int(),
  /** The keyring, and the entries that are not encrypted with it. */
  leftOut: z.int(),
  /** The restored server has deleted them, as it does with expired tokens. */
  removed: z.int(),
  /** They are in a sealed namespace. */
  sealed: z.int(),
  /** The server has refused the request, and not tried to read them. */
  refused: z.int(),
  damaged: z.int(),
  /** The first damaged entries. `why` completes the sentence that `name` begins. */
  named: list(z.strictObject({ name: z.string(), why: z.string() })),
})
export type Entries = z.infer<typeof Entries>

/** An OpenBao namespace with its own seal. If no token could see it, it has only its UUID. */
const SealedNamespace = z.strictObject({
  id: z.string(),
  path: z.string().optional(),
  threshold: z.int().optional(),
  shares: z.int().optional(),
})
export type SealedNamespace = z.infer<typeof SealedNamespace>

/** What a restored server holds, and how much of it was read. */
export const Contents = z.strictObject({
  clusterId: z.string(),
  /** The release's display name, if these contents were read after `--upgrade-to`. */
  upgrade: z.string().optional(),
  /** Whether the token can list the `mounts`, is `limited`, or is absent or invalid (`none`). */
  access: z.enum(['none', 'limited', 'mounts']),
  mounts: list(VaultMount),
  /** Unset if the token may not read the storage. */
  entries: Entries.optional(),
  sealedNamespaces: list(SealedNamespace).optional(),
  /** The time budget ended, so the secrets that were read are a random sample. */
  isSample: z.boolean(),
  /** ACL policies of all namespaces. Those that are neither parsed nor refused were not checked. */
  policies: z.strictObject({
    stored: z.int(),
    parsed: z.int(),
    refused: list(z.strictObject({ name: z.string(), why: z.string() })),
  }),
})
export type Contents = z.infer<typeof Contents>
