/** What a fault that is a function has changed. A procedure may change the same items again. */

import type { Change, Part } from '../../../verdict/record/changes.ts'
import { listFolders } from '../../judge/restored.ts'
import type { Items } from './inventory.decide.ts'
import type { Reading } from './inventory.ts'

export type Damage = {
  /** The differences between the inventories before and after the fault. */
  readonly changes: readonly Change[]
  /** The names of the function's requests, such as `delete sys/policy/shop`. */
  readonly requests: readonly string[]
  /** The parts that could not be read after the fault, so that its changes to them are unknown. */
  readonly unread: readonly Part[]
}

/** Compares the roles, quotas and configurations. A function may change them through a shell too. */
export function findChangedSettings(
  was: Reading['settings'],
  is: Reading['settings'],
): readonly Change[] {
  if (was === undefined || is === undefined) return []
  return Object.keys({ ...was, ...is })
    .filter((name) => was[name] !== is[name])
    .map((name) => ({ verb: 'changes', part: 'settings', name }))
}

/** Whether a change concerns an item that the fault has changed, or a setting of such an item. */
export function isDamaged({ changes, requests }: Damage, { part, name }: Change): boolean {
  if (changes.some((each) => each.part === part && each.name === name)) return true
  if (part !== 'settings') return false
  const written = requests.flatMap((request) => /^(?:write|delete) (.*)/.exec(request)?.[1] ?? [])
  const removed = changes.filter(({ verb }) => verb === 'removes').flatMap(listFolders)
  return written.includes(name) || removed.some((folder) => `${name}/`.startsWith(folder))
}

/** Returns a part of an inventory, with the hash of each secret. Unset if the part was unreadable. */
export const selectPart = (reading: Reading | undefined, part: Part): Items | undefined =>
  part === 'secrets' ? reading?.values : reading?.items[part]

/** Whether an inventory has a part, or the values that stand for the part `settings`. */
export const hasPart = (reading: Reading, part: Part): boolean =>
  (part === 'settings' ? reading.settings : selectPart(reading, part)) !== undefined

/** Vault or AWS sets these fields. A new peer becomes a voter by itself. */
const GENERATED: Partial<Record<Part, string>> = {
  'audit-devices': 'accessor',
  'secrets-engines': 'accessor',
  'auth-methods': 'accessor',
  'raft-peers': 'voter',
  'key-shares': 'version',
}

/** Returns what an operator can set of an item, or `undefined` if the inventory lacks it. */
export function selectSettings(reading: Reading, { part, name }: Pick<Change, 'part' | 'name'>) {
  if (part === 'settings') return reading.settings?.[name]
  const item = selectPart(reading, part)?.[name]
  // A KV mount without a version has version 1.
  const isSet = ([key, value]: [string, unknown]) =>
    key !== GENERATED[part] && !(key === 'version' && value === '1')
  return item && Object.fromEntries(Object.entries(item).filter(isSet))
}

/** Whether one of these requests writes or deletes a secret or a setting. */
export const isWrittenBy = (requests: Iterable<string>, { name }: Change): boolean =>
  [...requests].some((request) => {
    const [, path] = /^(?:write|delete) (.*)/.exec(request) ?? []
    return path === name || path?.replace(/\/(data|metadata|delete|destroy)\//, '/') === name
  })
