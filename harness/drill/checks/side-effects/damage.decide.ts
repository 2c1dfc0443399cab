/** What a fault that is a function has changed. A procedure may change the same items again. */

import { type Change, PARTS, type Part } from '../../../verdict/record/changes.ts'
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

/** Returns the API path below which a mount, a role or a key has its settings. */
function listFolders({ part, name }: Change): readonly string[] {
  if (part === 'secrets-engines') return [name]
  if (part === 'auth-methods') return [`auth/${name}`]
  return part === 'entries' ? [`${name}/`] : []
}

/** Names the removed items that an inventory still lacks, such as `the policy shop`. */
export const listUnrestored = (
  removed: readonly Change[],
  { items }: Reading,
): readonly string[] => [
  ...new Set(
    removed
      .filter(({ part, name }) => items[part] !== undefined && items[part][name] === undefined)
      .map(({ part, name }) => `the ${PARTS[part]} ${name}`),
  ),
]
