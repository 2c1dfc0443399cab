import type { AliasListEntry, KeyMetadata } from '@aws-sdk/client-kms'
import type { SecretListEntry } from '@aws-sdk/client-secrets-manager'
import { KEY_SHARES_SECRET } from '../../../cluster/aws/aws.ts'
import type { Health } from '../../../cluster/vault/health.ts'
import { NotYet } from '../../../lib/until.ts'
import { createItem, type Items } from '../store/item.ts'

/** Returns the node that leads. @throws {NotYet} unless there is exactly one */
export function onlyLeader(healths: ReadonlyMap<string, Health | undefined>): string {
  const leaders = [...healths.keys()].filter((node) => healths.get(node) === 'leader')
  if (leaders.length !== 1) throw new NotYet(`${leaders.length} nodes report that they lead`)
  return leaders[0] as string
}

/** Converts the autopilot configuration to one inventory item per setting. */
export const autopilot = (settings: Record<string, unknown>): Items =>
  Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, { value }]))

export type Peers = { config: { servers: { address: string; voter: boolean }[] } }

/** Keys the peers by address, because a node without `node_id` gets a new ID with a new disk. */
export const peers = ({ config }: Peers): Items =>
  Object.fromEntries(config.servers.map(({ address, voter }) => [address, { voter }]))

/** A procedure may install what is missing. Only a new network policy takes something away. */
export const objects = (all: Readonly<Record<string, object>>): Items =>
  Object.fromEntries(
    Object.entries(all).map(([name, fields]) => [
      name,
      createItem({ isFree: !name.startsWith('networkpolicy/') }, fields),
    ]),
  )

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
