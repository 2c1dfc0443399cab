import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { varintAt } from '../lib/protobuf.ts'
import { minutes, seconds } from '../lib/time.ts'
import { NotYet, until } from '../lib/until.ts'
import type { EventOf } from '../record/record.ts'
import type { Cluster } from './cluster.ts'
import type { Shell } from './shell.ts'

type Comparison = Pick<EventOf<'copies'>, 'entries' | 'different'>

/** A node's BoltDB file, and a shell that can read it. */
export type Disk = {
  readonly node: string
  readonly file: string
  readonly shell: Pick<Shell, 'exec'>
}

/** Of keys, as Latin-1. */
type Range = { readonly after: string; readonly last: string }
type Part = Range & { readonly entries: number; readonly sum: string }
type Entry = readonly [key: string, sha256: string]

/** The `last` of the last part. */
const END = '\u0100'
/** About 16,000 entries. */
const RANGES_PER_REQUEST = 64

/**
 * Compares the nodes' storage, entry by entry. Nodes that have applied the Raft log up to the same
 * index must have the same data. A lagging node has 20 s to catch up.
 * @throws {NeverHappened} when a node keeps lagging, or its data cannot be read
 */
export async function compareCopies(cluster: Cluster, signal?: AbortSignal): Promise<Comparison> {
  const file = `${cluster.paths.data}/vault.db`
  const disks = cluster.nodes.map(async (node) => {
    return { node, file, shell: await cluster.tools(node) }
  })
  return compareDisks(await Promise.all(disks), signal)
}

/**
 * Each node sums up its own file in parts. Entries are fetched only where the sums differ. A write
 * ends a scan, and the next one continues there: all nodes read a range at the same index.
 */
export async function compareDisks(
  disks: readonly Disk[],
  signal?: AbortSignal,
): Promise<Comparison> {
  let { entries, unequal } = await compareSums(disks, signal)
  const found = disks.map(({ node }) => ({ node, entries: 0, example: '' }))
  while (unequal.length > 0) {
    const ranges = unequal.slice(0, RANGES_PER_REQUEST)
    const listed = await readAll<readonly Entry[]>(disks, { ranges }, signal)
    const count = Math.min(...listed.map(({ length }) => length))
    const copies = listed.map((lists) => new Map(lists.slice(0, count).flat()))
    for (const key of new Set(copies.flatMap((copy) => [...copy.keys()]))) {
      entries++
      const values = copies.map((copy) => copy.get(key))
      for (const own of found.filter((_, i) => isUnlikeMost(i, values))) {
        own.entries++
        own.example ||= `data/${key}`
      }
    }
    unequal = unequal.slice(count)
  }
  return { entries, different: found.filter((own) => own.entries > 0) }
}

/** Counts the entries of the parts that all nodes agree on, and returns the other ranges. */
async function compareSums(disks: readonly Disk[], signal: AbortSignal | undefined) {
  const unequal: Range[] = []
  let entries = 0
  let after = ''
  while (after !== END) {
    const scans = await readAll<Part>(disks, { after }, signal)
    const [reached = END] = scans.map((parts) => parts.at(-1)?.last).sort()
    // A node that lacks the last key of a part has one part in place of two.
    const byLast = Map.groupBy(scans.flat(), ({ last }) => last)
    for (const last of [...byLast.keys()].filter((key) => key <= reached).sort()) {
      const parts = byLast.get(last) ?? []
      const same = parts.filter((part) => part.after === after && part.sum === parts[0]?.sum)
      if (same.length === disks.length) entries += same[0]?.entries ?? 0
      else unequal.push({ after, last })
      after = last
    }
  }
  return { entries, unequal }
}

const isUnlikeMost = (i: number, values: readonly (string | undefined)[]): boolean =>
  values.filter((value) => value === values[i]).length <= values.length / 2

/** Sums of all parts behind a key, or the entries of ranges. Empty: only the position. */
type Request = { readonly after?: string; readonly ranges?: readonly Range[] }

/** `items` end at the server's next write. `position` is null if that came first. */
type Response<Item> = { readonly position: string | null; readonly items: readonly Item[] }

/** For each node at least one item. All are of the same index. */
function readAll<Item>(disks: readonly Disk[], request: Request, signal: AbortSignal | undefined) {
  const atSameIndex = async (request: Request) => {
    const responses = await Promise.all(disks.map((disk) => readDisk<Item>(disk, request)))
    const positions = Map.groupBy(disks, (_, i) => responses[i]?.position)
    if (positions.size === 1) return responses.map(({ items }) => items)
    const seen = [...positions].map(
      ([position, on]) => `${on.map(({ node }) => node).join(' and ')} ${describe(position)}`,
    )
    throw new NotYet(seen.join(', '))
  }
  return until(
    'all nodes have applied the same writes',
    async () => {
      await atSameIndex({}) // before a scan of seconds
      const items = await atSameIndex(request)
      if (items.some(({ length }) => length === 0)) throw new NotYet('the servers keep writing')
      return items
    },
    { withinMs: seconds(20), everyMs: 250, signal },
  )
}

/** Runs `read-disk.py` on a node. @throws {Error} for a corrupt file */
export async function readDisk<Item>(
  { node, file, shell }: Disk,
  request: Request,
): Promise<Response<Item>> {
  const script = readFileSync(join(import.meta.dirname, 'read-disk.py'), 'utf8')
  const options = { input: JSON.stringify(request), withinMs: minutes(2) }
  const { exitCode, output } = await shell.exec(['python3', '-IS', '-c', script, file], options)
  if (exitCode === 0) return JSON.parse(output)
  throw new Error(`the data of ${node} cannot be read: ${output.trim().split('\n').at(-1)}`)
}

/** The last applied entry, such as `at entry 247 of term 4`. It is stored with the data. */
function describe(position: string | null | undefined): string {
  if (typeof position !== 'string') return 'in a write'
  const stored = Buffer.from(position, 'hex')
  // Protobuf: field 1 is the term, field 2 the index. Each follows a one-byte tag.
  const term = varintAt(stored, 1)
  const index = varintAt(stored, (term?.end ?? 0) + 1)
  return `at entry ${index?.number} of term ${term?.number}`
}
