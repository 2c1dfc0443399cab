/** What a fault that is a function has changed. A procedure may change the same items again. */

import type { Change, Part } from '../../../verdict/record/changes.ts'
import { listFolders } from '../../judge/restored.ts'
import { ABOUT } from '../store/item.ts'
import type { Reading } from './inventory.ts'

export type Damage = {
  /** The differences between the inventories before and after the fault. */
  readonly changes: readonly Change[]
  /** The names of the function's requests, such as `delete sys/policy/shop`. */
  readonly requests: readonly string[]
  /** The parts that could not be read after the fault, so that its changes to them are unknown. */
  readonly unread: readonly Part[]
}

/** Whether a change concerns an item that the fault has changed, or a setting of such an item. */
export function isDamaged({ changes, requests }: Damage, { part, name }: Change): boolean {
  if (changes.some((each) => each.part === part && each.name === name)) return true
  if (part !== 'entries') return false
  const removed = changes.filter(({ verb }) => verb === 'removes').flatMap(listFolders)
  return (
    listWritten(requests).includes(name) || removed.some((folder) => `${name}/`.startsWith(folder))
  )
}

/** Vault or AWS sets these fields. A new peer becomes a voter by itself, and a hash has a new salt. */
const GENERATED: Partial<Record<Part, readonly string[]>> = {
  'audit-devices': ['accessor'],
  'secrets-engines': ['accessor'],
  'auth-methods': ['accessor'],
  entries: [
    'id',
    'role_id',
    'PasswordHash',
    'member_entity_ids',
    'parent_group_ids',
    'revocation_signature_algorithm',
  ],
  'raft-peers': ['voter'],
  'key-shares': ['version'],
}

/** Returns what an operator can set of an item, or `undefined` if the inventory lacks it. */
export function selectSettings({ items }: Reading, { part, name }: Pick<Change, 'part' | 'name'>) {
  const item = items[part]?.[name]
  // No operator sets a certificate, or the entity of a login.
  if (item === undefined || (part === 'entries' && item[ABOUT]?.isFree)) return undefined
  // A KV mount without a version has version 1.
  const isSet = ([key, value]: [string, unknown]) =>
    !GENERATED[part]?.includes(key) && !(key === 'version' && value === '1')
  return Object.fromEntries(Object.entries(item).filter(isSet))
}

/** Whether one of these requests writes or deletes exactly this secret or entry. */
export const isWrittenBy = (requests: Iterable<string>, { part, name }: Change): boolean =>
  listWritten(requests).some((path) =>
    part === 'secrets'
      ? [path, path.replace(/\/(data|metadata|delete|destroy)\//, '/')].includes(name)
      : part === 'entries' && path === name,
  )

const listWritten = (requests: Iterable<string>): readonly string[] =>
  [...requests].flatMap((request) => /^(?:write|delete) (.*)/.exec(request)?.[1] ?? [])
