/** Finds the lasting changes in the logged writes of procedures. The inventory covers the others. */

import { KEY_SHARES_SECRET, type LoggedRequest } from '../../../cluster/aws/aws.ts'
import type { Change } from '../../../verdict/record/changes.ts'
import { isRoot } from '../postconditions/requests.decide.ts'

/** The paths of Vault that are not read back. */
const SKIPPED = [
  // The inventory compares these.
  /(^|\/)sys\/(audit|auth|mounts|policy|policies\/acl|storage\/raft)\//,
  // Tokens have their own rule.
  /(^|\/)(auth\/token\/(?!roles\/)|cubbyhole\/)/,
  // A read returns the progress of a key ceremony.
  /^sys\/(rekey[^/]*|generate-root[^/]*|rotate\/(root|recovery))\//,
  // A read would issue credentials.
  /\/(creds|sts|code)\/[^/]+$/,
]

/** The requests to AWS that change no setting. */
const SKIPPED_IN_AWS = [
  // The inventory compares objects, buckets, keys, aliases and the key shares.
  /^(\w+Objects?(?!Lock)\w*|\w*Upload\w*|(Create|Delete)Bucket|PutBucketVersioning)\b/,
  /^((Create|Replicate|Enable|Disable)Key|\w+KeyDeletion|\w+Alias)\b/,
  new RegExp(` ${KEY_SHARES_SECRET}$`),
  // These store nothing.
  /^(\w*Encrypt|Generate\w+|Sign|Assume\w+)\b/,
  // The clients and the postconditions see where DNS leads.
  /^ChangeResourceRecordSets\b/,
]

const matchesAny = (patterns: readonly RegExp[], text: string) =>
  patterns.some((pattern) => pattern.test(text))

export type Server = {
  /** The paths of the KV mounts, whose secrets the inventory compares. */
  readonly kvMounts: readonly string[]
  /** The paths of the roles, users and keys whose removal the inventory reports. */
  readonly entries: readonly string[]
  /** Returns a hash of what a path holds now, or `undefined` if it cannot be read. */
  readonly read: (path: string) => Promise<string | undefined>
  /** Returns the hashes that a path had before the procedures. Empty if that is unknown. */
  readonly listEarlier: (path: string) => readonly string[]
}

/**
 * A write is a lasting change if its path can be read afterwards, unless the path is known to have had
 * that value before. An encryption cannot be read, and a login has its own rule.
 * @param requests the oldest first
 */
export async function findLastingWrites(
  requests: readonly LoggedRequest[],
  { kvMounts, entries, read, listEarlier }: Server,
): Promise<readonly Change[]> {
  const writes = requests.filter(({ isWrite, error }) => isWrite && !error)
  const toVault = listWritesToVault(requests)
  const changes: Change[] = []
  for (const [path, all] of Map.groupBy(toVault, ({ name }) => name.replace(/^\w+ /, ''))) {
    const isSecret = kvMounts.some((mount) => path.startsWith(mount) && path !== `${mount}config`)
    const isLogin = all.every(({ created }) => created)
    if (isSecret || isLogin || matchesAny(SKIPPED, path)) continue
    const [now, earlier] = [await read(path), listEarlier(path)]
    if (now !== undefined && !earlier.includes(now)) {
      changes.push({ verb: 'changes', part: 'settings', name: path })
    }
    const isOnlyDeleted = all.every(({ name }) => name.startsWith('delete '))
    if (now === undefined && isOnlyDeleted && !entries.includes(path)) {
      changes.push({ verb: 'removes', part: 'settings', name: path })
    }
  }
  const toAws = writes.filter(
    ({ server, name }) => server === 'AWS' && !matchesAny(SKIPPED_IN_AWS, name),
  )
  for (const name of new Set(toAws.map((each) => each.name))) {
    changes.push({ verb: 'changes', part: 'settings', name })
  }
  return [...changes, ...findRootTokens(toVault)]
}

/** Lists the successful writes since the last restore, which undoes all earlier writes. */
function listWritesToVault(requests: readonly LoggedRequest[]): readonly LoggedRequest[] {
  const writes = requests.filter(
    ({ server, isWrite, error }) => server === 'Vault' && isWrite && !error,
  )
  return writes.slice(
    writes.findLastIndex(({ name }) => name === 'write sys/storage/raft/snapshot') + 1,
  )
}

/** Returns a change for each KV secret that was written, whatever its value was before. */
export function listWrittenSecrets(
  requests: readonly LoggedRequest[],
  kvMounts: readonly { readonly name: string; readonly hasVersions: boolean }[],
): readonly Change[] {
  const names = listWritesToVault(requests).flatMap((request) =>
    kvMounts.flatMap(({ name, hasVersions }) => {
      const prefix = `write ${name}${hasVersions ? 'data/' : ''}`
      return request.name.startsWith(prefix) ? name + request.name.slice(prefix.length) : []
    }),
  )
  return [...new Set(names)].map((name) => ({ verb: 'changes', part: 'secrets', name }))
}

/** Finds the new root tokens that never expire, and that were not revoked. */
function findRootTokens(writes: readonly LoggedRequest[]): readonly Change[] {
  const revoked = new Set(writes.flatMap(({ revokes }) => revokes ?? []))
  return writes.flatMap(({ name, created }): Change | [] => {
    const isRevoked =
      revoked.has(created?.accessor ?? '') || revoked.has(created?.client_token ?? '')
    if (!isRoot(created) || created?.token_ttl || isRevoked) return []
    return { verb: 'adds', part: 'root-tokens', name: `from ${name.replace(/^\w+ /, '')}` }
  })
}
