/** Whatever worked in an earlier test must still work. `losses.ts` finds the transit keys and issuers that are gone. */

import type { Inventory, KeyVersions } from '../../cluster/snapshot/inventory.ts'
import type { Item, VaultMount } from '../record/contents.ts'
import { formatMountPath } from './contents.ts'

/**
 * Describes the keys, roles and issuers that no longer work, and the key versions that were lost.
 * @param savedAt when the tested snapshot was saved. An issuer that had expired by then is exempt.
 */
export function listBrokenItems(
  before: Inventory,
  mounts: readonly VaultMount[],
  savedAt = -Infinity,
): readonly string[] {
  const earlier = new Map(before.mounts.map(({ id, working = [] }) => [id, working]))
  return mounts.flatMap((mount) => {
    const { items, outcome, text } = mount.probe ?? {}
    const path = formatMountPath(mount)
    const working = earlier.get(mount.id) ?? []
    if (working[0] && outcome === 'refused') return [`${path} no longer works (${text})`]
    const now = new Map(items?.map((item) => [item.id, item]))
    const broken = working.flatMap(({ id, versions, expiresAt = Infinity }) => {
      const item = now.get(id)
      const change = item && expiresAt > savedAt && describeChange(item, versions)
      return change ? `the ${item.name} in ${path} ${change}` : []
    })
    if (items === undefined || mount.type === 'transit') return broken
    // Only an issuer has `expiresAt`.
    const gone = working.filter(({ id, expiresAt }) => expiresAt === undefined && !now.has(id))
    const loss = `the mount ${path} has lost ${gone.length} of its working ${mount.type === 'pki' ? 'roles' : 'keys'}`
    return gone[0] ? [...broken, loss] : broken
  })
}

function describeChange({ outcome, text, versions }: Item, before?: KeyVersions) {
  if (outcome === 'refused' || outcome === 'idle') return `no longer works (${text})`
  if (before === undefined || versions === undefined) return undefined
  const pairs = before.createdAt.map((was, i) => {
    const number = before.first + i
    return { number, was, is: versions.createdAt[number - versions.first] }
  })
  const replaced = pairs.filter(({ was, is }) => is !== undefined && is !== was)
  const gone = pairs.filter(({ is }) => is === undefined)
  const changes = [
    replaced[0] && `has other key material in ${formatVersions(replaced)}`,
    gone[0] && `has lost ${formatVersions(gone)}`,
  ].filter(Boolean)
  return changes[0] && `${changes.join(', and ')} (older ciphertext or signatures are useless)`
}

function formatVersions(versions: readonly { readonly number: number }[]): string {
  const numbers = versions.map(({ number }) => number)
  const [first = 0, last = 0] = [numbers[0], numbers.at(-1)]
  if (first === last) return `version ${first}`
  const isRange = last - first === numbers.length - 1
  return isRange ? `versions ${first} to ${last}` : `${numbers.length} versions`
}
