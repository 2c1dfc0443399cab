import {
  type Inventory,
  type InventoryMount,
  ItemKind,
  OtherKind,
} from '../../cluster/snapshot/inventory.ts'
import { sum } from '../../lib/sum.ts'
import { toDay } from '../../lib/time.ts'

/** The tolerated decrease in the number of items of one kind, overall and in one mount. */
const DROP = { ofAll: 0.2, ofMount: 0.4 }

type Change = { readonly kind: string; readonly was: number; readonly is: number }

/** Describes the mounts, keys and issuers that are gone, and large decreases in the number of items and policies. */
export function findLosses(before: Inventory, after: Inventory): readonly string[] {
  const { savedAt = -Infinity } = after
  const mounts = before.mounts.map((mount) => {
    const old = withoutExpiredIssuers(mount, savedAt)
    // A moved mount keeps its UUID. A recreated one keeps its path, but has lost all its data.
    const same = after.mounts.find(({ id }) => id === old.id)
    const now = same ?? after.mounts.find(({ path }) => path !== undefined && path === old.path)
    const name = `the mount ${now?.path ?? old.path ?? `with the UUID ${old.id}`}`
    const isMissing = !now && old.path !== undefined && after.hasAllMounts
    const isLost = isMissing || (!same && countItems([old]) > 0)
    const loss = isLost && `${name} ${now ? 'was recreated' : 'is gone'}`
    // The secrets of KV version 1 may have the storage paths of keys.
    const isKv = (old.secrets ?? now?.secrets) !== undefined
    const kept = !isKv && now?.keyIds && new Set(now.keyIds)
    const lostKeys = kept ? (old.keyIds ?? []).filter((id) => !kept.has(id)).length : 0
    const counts = compareCounts(old, now ?? { id: old.id, items: {} })
    return { name, loss, lostKeys, changes: [...counts, ...compareExpiries(old, now, savedAt)] }
  })
  const byKind = Map.groupBy(
    mounts.flatMap(({ changes }) => changes),
    ({ kind }) => kind,
  )
  const totals = [...byKind].flatMap(([kind, parts]) => {
    const [was, is] = [sum(parts.map(({ was }) => was)), sum(parts.map(({ is }) => is))]
    const isNamedBelow = parts.some((part) => part.was === was && hasDropped(part, DROP.ofMount))
    return isNamedBelow ? [] : { kind, was, is }
  })
  const policies = { kind: 'policies', was: before.policies, is: after.policies }
  const others = OtherKind.options.map((kind) => {
    return { kind, was: before.others?.[kind] ?? 0, is: after.others?.[kind] ?? 0 }
  })
  const drops = mounts.flatMap(({ changes }) =>
    changes.filter((each) => hasDropped(each, DROP.ofMount)),
  )
  return [
    ...describeDrops([...totals, policies, ...others], DROP.ofAll, '', drops),
    ...mounts.flatMap(({ name, loss, lostKeys, changes }) => {
      if (loss) return loss
      const drops = describeDrops(changes, DROP.ofMount, ` in ${name}`)
      return drops[0] || !lostKeys ? drops : `${name} has lost ${lostKeys} of its keys and issuers`
    }),
  ]
}

/** A tidy may delete an issuer that has expired. */
function withoutExpiredIssuers(mount: InventoryMount, savedAt: number): InventoryMount {
  const { working = [], unusedIssuers = [], keyIds, items } = mount
  const expired = [...working, ...unusedIssuers].flatMap(({ id, expiresAt = Infinity }) =>
    expiresAt > savedAt ? [] : id,
  )
  if (expired.length === 0) return mount
  return {
    ...mount,
    items: { ...items, issuers: (items.issuers ?? 0) - expired.length },
    keyIds: keyIds?.filter((id) => !expired.includes(id)),
  }
}

/** Counts the certificates and revocations that had not expired when the later snapshot was saved. */
function compareExpiries(old: InventoryMount, now: InventoryMount | undefined, savedAt: number) {
  if (old.expiries === undefined || now?.expiries === undefined) return []
  return (['certificates', 'revocations'] as const).map((kind): Change => {
    const countValid = ({ expiries = [] }: InventoryMount) =>
      sum(
        expiries.map((each) => (each.kind === kind && each.day > toDay(savedAt) ? each.count : 0)),
      )
    return { kind: `unexpired ${kind}`, was: countValid(old), is: countValid(now) }
  })
}

/** Counts a mount's items twice by the same method, even if only one test had a token. */
function compareCounts(old: InventoryMount, now: InventoryMount): readonly Change[] {
  if (old.secrets === undefined && now.secrets === undefined) {
    return ItemKind.options.map((kind) => ({
      kind,
      was: old.items[kind] ?? 0,
      is: now.items[kind] ?? 0,
    }))
  }
  const best = (['values', 'secrets'] as const).find(
    (key) => old[key] !== undefined && now[key] !== undefined,
  )
  const countBest = (mount: InventoryMount) => (best && mount[best]) ?? countItems([mount])
  const secrets = { kind: 'secrets', was: countBest(old), is: countBest(now) }
  const versions = { kind: 'versions', was: old.items.versions ?? 0, is: now.items.versions ?? 0 }
  return versions.was + versions.is > 0 ? [secrets, versions] : [secrets]
}

/** @param named the drops that are described elsewhere */
function describeDrops(
  changes: readonly Change[],
  share: number,
  place: string,
  named: readonly Change[] = [],
): readonly string[] {
  const drops = changes.filter((change) => hasDropped(change, share))
  // Lost secrets explain the loss of their versions.
  const hasLostSecrets = [...drops, ...named].some(({ kind }) => kind === 'secrets')
  return drops
    .filter(({ kind }) => kind !== 'versions' || !hasLostSecrets)
    .map(({ kind, was, is }) => `${kind}${place} fell from ${was} to ${is}`)
}

/** Whether a count fell by more than `share`. A drop of one is ignored unless none is left. */
const hasDropped = ({ was, is }: Change, share: number): boolean =>
  was - is > share * was && (was - is > 1 || is === 0)

/** Describes each total that fell, however little. */
export function listDecreases(before: Inventory, after: Inventory): readonly string[] {
  const now = countTotals(after)
  return Object.entries(countTotals(before))
    .filter(([kind, was]) => (now[kind] ?? 0) < was)
    .map(([kind, was]) => `${kind} fell from ${was} to ${now[kind] ?? 0}`)
}

/** Counts the policies, and the items of all mounts by kind. Secrets known to be deleted are omitted. */
export function countTotals({
  mounts,
  policies,
  others,
}: Inventory): Readonly<Record<string, number>> {
  const totals: Record<string, number> = { policies, ...others }
  for (const { kind, is } of mounts.flatMap((mount) => compareCounts(mount, mount))) {
    totals[kind] = (totals[kind] ?? 0) + is
  }
  return totals
}

/** Counts the items of the given mounts. Omits versions, and identities, which any login creates. */
export const countItems = (mounts: readonly InventoryMount[]): number =>
  sum(
    mounts.flatMap(({ items }) =>
      Object.values({ ...items, versions: 0, 'identities (estimated)': 0 }),
    ),
  )
