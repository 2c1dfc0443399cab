import { z } from 'zod'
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
  outcome: z.enum(['used', 'failed', 'unchecked']),
  text: z.string(),
})

const MountProbe = Outcome.extend({
  /** In an upgrade test, each key or role that was tried. `id` is a hash, and only the terminal shows `name`. */
  items: list(Outcome.extend({ id: z.string(), name: z.string() })).optional(),
  /** The number of the mount's keys or roles. */
  listed: z.int().optional(),
  /** How many of them the probe cannot use: transit keys that do not encrypt and decrypt. */
  unsuitable: z.int().optional(),
  /** How many of them were left when the probe stopped. */
  untried: z.int().optional(),
  /** The number of folders among the keys or roles. They are not opened. */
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
})
export type VaultMount = z.infer<typeof VaultMount>

/** What a restored server holds, and how much of it was read. */
export const Contents = z.strictObject({
  clusterId: z.string(),
  /** The release's display name, if these contents were read after `--upgrade-to`. */
  upgrade: z.string().optional(),
  /** Whether the token can list the `mounts`, is `limited`, or is absent or invalid (`none`). */
  access: z.enum(['none', 'limited', 'mounts']),
  mounts: list(VaultMount),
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
