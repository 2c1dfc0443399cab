import { hash, randomUUID } from 'node:crypto'
import type { AliasListEntry, KeyMetadata } from '@aws-sdk/client-kms'
import type { SecretListEntry } from '@aws-sdk/client-secrets-manager'
import { KEY_SHARES_SECRET } from '../../../cluster/aws/aws.ts'
import { canonicalPolicy } from '../../../cluster/vault/canonical.ts'
import type { Health } from '../../../cluster/vault/health.ts'
import { BUILT_IN_ENGINE, type MountTable } from '../../../cluster/vault/mounts.ts'
import { NotYet } from '../../../lib/until.ts'

/** The compared settings of each item, by the item's name. */
export type Items = Record<string, Readonly<Record<string, unknown>>>

/** Returns the node that leads. @throws {NotYet} unless there is exactly one */
export function onlyLeader(healths: ReadonlyMap<string, Health | undefined>): string {
  const leaders = [...healths.keys()].filter((node) => healths.get(node) === 'leader')
  if (leaders.length !== 1) throw new NotYet(`${leaders.length} nodes report that they lead`)
  return leaders[0] as string
}

const mapValues = <From, To>(record: Readonly<Record<string, From>>, map: (value: From) => To) =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]))

/** Includes each mount's accessor, which alone reveals that the mount was recreated empty. */
export function mounts(listed: MountTable | null): Items {
  const ofUsers = Object.entries(listed ?? {}).filter(([, { type }]) => !BUILT_IN_ENGINE.test(type))
  return mapValues(Object.fromEntries(ofUsers), ({ type, accessor, options, config }) => {
    return { type, accessor, ...options, ...config }
  })
}

/** A policy is compared by its hash, so that its text never reaches a record. */
export const policy = (text: string) => ({
  'hash of text': hash('sha256', canonicalPolicy(text)).slice(0, 12),
})

const SALT = randomUUID()

/** A secret is compared by a salted hash, because a record must not help to guess its value. */
export const secret = (data: unknown) => ({
  'hash of value': hash('sha256', `${SALT}${JSON.stringify(data)}`).slice(0, 12),
})

/** A rotation keeps a key's oldest usable version. If that changes, ciphertexts are unreadable. */
export const transitKey = ({ keys = {} }: { keys?: object }) => ({
  'hash of oldest version': hash('sha256', JSON.stringify([Object.entries(keys)[0]])).slice(0, 12),
})

/** Converts the autopilot configuration to one inventory item per setting. */
export const autopilot = (settings: Record<string, unknown>): Items =>
  mapValues(settings, (value) => ({ value }))

type Peers = { config: { servers: { address: string; voter: boolean }[] } }

/** Keys the peers by address, because a node without `node_id` gets a new ID with a new disk. */
export const peers = ({ config }: Peers): Items =>
  Object.fromEntries(config.servers.map(({ address, voter }) => [address, { voter }]))

/** S3 creates its own key at the first upload with `--sse aws:kms`. That key is left out. */
export function kmsKeys(keys: readonly KeyMetadata[]): Items {
  const ofUsers = keys.filter((key) => !key.Description?.startsWith('Default key that protects'))
  return Object.fromEntries(ofUsers.map(({ KeyId, KeyState }) => [KeyId, { state: KeyState }]))
}

/** Returns the key that each alias points to, except for the aliases that AWS manages. */
export function kmsAliases(aliases: readonly AliasListEntry[]): Items {
  return Object.fromEntries(
    aliases
      .filter(({ AliasName }) => !AliasName?.startsWith('alias/aws/'))
      .map(({ AliasName = '', TargetKeyId }) => [AliasName, { key: TargetKeyId }]),
  )
}

/** Returns the version that each stage, such as `AWSCURRENT`, points to. No share is read. */
export function keyShares(secrets: readonly SecretListEntry[]): Items {
  const secret = secrets.find(({ Name, DeletedDate }) => Name === KEY_SHARES_SECRET && !DeletedDate)
  return Object.fromEntries(
    Object.entries(secret?.SecretVersionsToStages ?? {}).flatMap(([version, stages]) =>
      stages.map((stage) => [stage, { version }]),
    ),
  )
}
