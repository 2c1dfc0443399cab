import { gunzipSync } from 'node:zlib'
import { varintAt } from '../lib/protobuf.ts'
import { minutes, seconds } from '../lib/time.ts'
import { messageOf, NotYet, until } from '../lib/until.ts'
import type { EventOf } from '../record/record.ts'
import { readBolt } from '../vault/bolt.ts'
import type { Cluster } from './cluster.ts'

type Copy = ReadonlyMap<string, Buffer>

/**
 * Compares the nodes' storage, entry by entry. Nodes that have applied the Raft log up to the same
 * index must have the same data. A lagging node has 20 s to catch up.
 * @throws {NeverHappened} when a node keeps lagging, or its data cannot be read
 */
export async function compareCopies(
  cluster: Cluster,
  signal?: AbortSignal,
): Promise<Pick<EventOf<'copies'>, 'entries' | 'different'>> {
  const { nodes } = cluster
  const copies = await until(
    'all nodes have applied the same writes',
    async () => {
      const copies = await Promise.all(nodes.map((node) => copyOf(cluster, node)))
      const positions = Map.groupBy(nodes, (_, i) => positionOf(copies[i] as Copy))
      if (positions.size > 1) {
        const seen = [...positions].map(([position, on]) => `${on.join(' and ')} at ${position}`)
        throw new NotYet(seen.join(', '))
      }
      return copies
    },
    { withinMs: seconds(20), everyMs: 250, signal },
  )
  const keys = new Set(copies.flatMap((copy) => [...copy.keys()].filter(isReplicated)))
  const different = nodes.flatMap((node, i) => {
    const own = [...keys].filter((key) => {
      const values = copies.map((copy) => copy.get(key))
      return isUnlikeMost(i, values)
    })
    return own[0] === undefined ? [] : [{ node, entries: own.length, example: own[0] }]
  })
  return { entries: keys.size, different }
}

/** The only other bucket is `config/`, which is local to each node. */
const isReplicated = (key: string): boolean => key.startsWith('data/')

function isUnlikeMost(i: number, values: readonly (Buffer | undefined)[]): boolean {
  const own = values[i]
  const same = values.filter((value) => (own && value ? own.equals(value) : own === value))
  return same.length <= values.length / 2
}

/**
 * A running server locks its file, so we read a copy. The copy is consistent if the file is
 * unchanged afterwards.
 */
async function copyOf(cluster: Cluster, node: string): Promise<Copy> {
  const file = `${cluster.paths.data}/vault.db`
  const script = `cp ${file} /tmp/copy && cmp ${file} /tmp/copy && gzip -1c /tmp/copy | base64 -w 0`
  const printed = await (await cluster.tools(node)).script(script, minutes(1))
  try {
    return readBolt(gunzipSync(Buffer.from(printed, 'base64')))
  } catch (error) {
    throw new Error(`the data of ${node} cannot be read: ${messageOf(error)}`, { cause: error })
  }
}

/** The last applied entry, such as `entry 247 of term 4`. It is stored with the data. */
function positionOf(copy: Copy): string {
  const stored = copy.get('config/latest_indexes') ?? Buffer.alloc(0)
  // Protobuf: field 1 is the term, field 2 the index. Each follows a one-byte tag.
  const term = varintAt(stored, 1)
  const index = varintAt(stored, (term?.end ?? 0) + 1)
  return `entry ${index?.number} of term ${term?.number}`
}
