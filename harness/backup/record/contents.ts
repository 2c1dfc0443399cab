import { z } from 'zod'
import { list } from '../../verdict/record/files.ts'

/** The secrets of one KV mount. Those that no number after `listed` counts were not read. */
const SecretCounts = z.strictObject({
  /** In the snapshot file. Deleted secrets of KV version 2 count too. */
  stored: z.int(),
  /** Names that the server lists. Missing: the listing was denied or did not finish. */
  listed: z.int().optional(),
  /** The server returned a value. */
  returned: z.int(),
  /** The current version is soft-deleted, and can be undeleted. */
  deleted: z.int(),
  /** The current version is destroyed, or the secret has no version. */
  destroyed: z.int(),
  /** The server should have a value, and returned an error or nothing. */
  unreadable: z.int(),
  /** The token may not read them. */
  denied: z.int(),
})
export type SecretCounts = z.infer<typeof SecretCounts>

/** One use of an engine or auth method. `text`: what was done, the error, or why it was not tried. */
const Probe = z.strictObject({ outcome: z.enum(['used', 'failed', 'unchecked']), text: z.string() })
export type Probe = z.infer<typeof Probe>

/** A secrets engine or an auth method. If no token could see it, it has no path and no type. */
const Mount = z.strictObject({
  /** Its UUID. */
  id: z.string(),
  /** `team/`. Empty for the root namespace. */
  namespace: z.string().optional(),
  /** Within its namespace: `secret/`, `auth/approle/`. */
  path: z.string().optional(),
  type: z.string().optional(),
  /** Its storage entries in the snapshot file. */
  entries: z.int(),
  /** Only for KV. */
  secrets: SecretCounts.optional(),
  /** Missing for a KV mount without errors, and for a mount that no token could see. */
  probe: Probe.optional(),
})
export type Mount = z.infer<typeof Mount>

/** What a restored server holds, and how much of it was read. */
export const Contents = z.strictObject({
  clusterId: z.string(),
  /** The release of `--upgrade-to` that was read, as a title. Missing: the restoring server. */
  upgrade: z.string().optional(),
  /** `none`: there was no valid token. `limited`: it may not list the mounts. */
  access: z.enum(['none', 'limited', 'mounts']),
  mounts: list(Mount),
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
