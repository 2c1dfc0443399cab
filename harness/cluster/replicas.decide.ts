import { findMax } from '../lib/extremes.ts'
import { decodeVarint } from '../lib/protobuf.ts'
import { NotYet } from '../lib/until.ts'
import type { EventBody } from '../verdict/record/record.ts'

type Comparison = {
  readonly entries: number
  /** Each replica that differs from the majority, with a count of entries and an example key. */
  readonly different: readonly { node: string; entries: number; example: string }[]
}

/**
 * A request to read-disk.py. With `after`, it returns checksums of the key ranges after that key.
 * With `ranges`, it returns their entries. With neither, it returns only the Raft position. With
 * `values`, it returns no position, but the keys of those ranges with their values in Base64.
 */
export type DiskRequest = {
  readonly after?: string
  readonly ranges?: readonly Range[]
  readonly values?: readonly Range[]
}

/**
 * The response of read-disk.py. If the server writes during the scan, `items` is incomplete.
 * `position` is the last applied Raft entry, or null if a write interrupted reading it.
 */
export type DiskResponse<Item> = {
  readonly position: string | null
  readonly items: readonly Item[]
  /** Set if `values` has more entries than one response holds. */
  readonly isCut?: true
}

/** Returns at least one item for each node, all read at the same Raft index. */
type ReadAll = <Item>(request: DiskRequest) => Promise<(readonly Item[])[]>

/** A range of storage keys, from `after` (exclusive) to `last` (inclusive), decoded as Latin-1. */
export type Range = { readonly after: string; readonly last: string }
type Part = Range & { readonly entries: number; readonly sum: string }
type Entry = readonly [key: string, sha256: string]

/** Sorts after every key, and so marks the end of the last part. */
export const END = '\u0100'
/** Limits one response to about 16,000 entries. */
const RANGES_PER_REQUEST = 64

/**
 * Compares checksums of key ranges, and fetches entries only where they differ. When a write
 * interrupts a scan, the next scan resumes there, so that all nodes read each range at the same Raft
 * index.
 */
export async function compare(nodes: readonly string[], readAll: ReadAll): Promise<Comparison> {
  let { entries, unequal } = await compareSums(readAll)
  const found = nodes.map((node) => ({ node, entries: 0, example: '' }))
  while (unequal.length > 0) {
    const ranges = unequal.slice(0, RANGES_PER_REQUEST)
    const listed = await readAll<readonly Entry[]>({ ranges })
    const count = Math.min(...listed.map(({ length }) => length))
    const replicas = listed.map((lists) => new Map(lists.slice(0, count).flat()))
    for (const key of new Set(replicas.flatMap((replica) => [...replica.keys()]))) {
      entries++
      const values = replicas.map((replica) => replica.get(key))
      for (const own of found.filter((_, i) => isUnlikeMost(i, values))) {
        own.entries++
        own.example ||= `data/${key}`
      }
    }
    unequal = unequal.slice(count)
  }
  return { entries, different: found.filter((own) => own.entries > 0) }
}

export function checkReplicas({ entries, different }: Comparison): EventBody {
  const counts = different.map((each) => `${each.entries} on ${each.node}`)
  return {
    type: 'check',
    kind: 'replicas',
    title: 'all nodes have the same data on disk',
    outcome: different.length === 0 ? 'met' : 'missed',
    saw: `${counts.join(' and ') || 'none'} differ`,
    detail: different.map(({ node, example }) => `${node}: ${example}`).join(', '),
    entries,
    different: findMax([0, ...different.map((each) => each.entries)]),
  }
}

/** Counts the entries of the parts that all nodes agree on, and returns the other ranges. */
async function compareSums(readAll: ReadAll) {
  const unequal: Range[] = []
  let entries = 0
  let after = ''
  while (after !== END) {
    const scans = await readAll<Part>({ after })
    const [reached = END] = scans.map((parts) => parts.at(-1)?.last).sort()
    // Match the parts by their last key, not by index: a node that lacks a key may have fewer.
    const byLast = Map.groupBy(scans.flat(), ({ last }) => last)
    for (const last of [...byLast.keys()].filter((key) => key <= reached).sort()) {
      const parts = byLast.get(last) ?? []
      const same = parts.filter((part) => part.after === after && part.sum === parts[0]?.sum)
      if (same.length === scans.length) entries += same[0]?.entries ?? 0
      else unequal.push({ after, last })
      after = last
    }
  }
  return { entries, unequal }
}

const isUnlikeMost = (i: number, values: readonly (string | undefined)[]): boolean =>
  values.filter((value) => value === values[i]).length <= values.length / 2

/** Returns the items of each node. @throws {NotYet} unless all nodes are at the same position */
export function atSameIndex<Item>(
  nodes: readonly string[],
  responses: readonly DiskResponse<Item>[],
) {
  const positions = Map.groupBy(nodes, (_, i) => responses[i]?.position)
  if (positions.size === 1) return responses.map(({ items }) => items)
  const seen = [...positions].map(([position, on]) => `${on.join(' and ')} ${describe(position)}`)
  throw new NotYet(seen.join(', '))
}

/** Returns `scans` unchanged. @throws {NotYet} if a concurrent write has left any scan empty */
export function requireProgress<Item>(scans: (readonly Item[])[]) {
  if (scans.some(({ length }) => length === 0)) throw new NotYet('the servers keep writing')
  return scans
}

/** Formats the last applied Raft entry: `at entry 247 of term 4`. */
function describe(position: string | null | undefined): string {
  if (typeof position !== 'string') return 'in a write'
  const stored = Buffer.from(position, 'hex')
  // Protobuf: field 1 is the term, field 2 the index. Each follows a one-byte tag.
  const term = decodeVarint(stored, 1)
  const index = decodeVarint(stored, (term?.end ?? 0) + 1)
  return `at entry ${index?.number} of term ${term?.number}`
}
