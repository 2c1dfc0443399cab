/**
 * Reads all that a server has stored from its disk, and decrypts it in memory. The server gets no
 * request, so the reading needs no setting or token, and no quota or audit device can block it.
 */

import type { Cluster } from '../../../cluster/cluster.ts'
import { END, type Range } from '../../../cluster/replicas.decide.ts'
import { readDisk } from '../../../cluster/replicas.ts'
import { createUnwrap } from '../../../sandbox/synthetic/seals.ts'
import { Keyring } from './keyring.ts'
import { findDrillFolder, listVersions, nameSecret } from './kv.decide.ts'
import { type StoreItems, sortIntoParts } from './parts.decide.ts'
import { type Entry, locateMount, Store } from './store.ts'

/** With more synthetic leases or entities than this, that kind of entry is not compared. */
const MOST_SYNTHETIC = 20_000

const LARGE_KINDS = [
  {
    amount: 'leases',
    words: 'leases, tokens and root tokens',
    keys: /^sys\/(expire|token\/(id|accessor))\//,
  },
  { amount: 'entities', words: 'entities', keys: /^logical\/[^/]+\/packer\/buckets\// },
] as const

const listLargeKinds = ({ data }: Cluster) =>
  LARGE_KINDS.filter(({ amount }) => (data.options.synthetic?.[amount] ?? 0) > MOST_SYNTHETIC)

/** Names what {@link readStore} leaves out for its size, such as `entities`. */
export const listOmitted = (cluster: Cluster): readonly string[] =>
  listLargeKinds(cluster).map(({ words }) => words)

const keyrings = new WeakMap<Cluster, Keyring>()

/**
 * Returns the items of a node's store. Each entry is consistent, but clients may write between two.
 * @param serving the cluster that has the node, if that is the second region of `cluster`
 * @throws {NotYet} if the node has the data of another cluster
 */
export async function readStore(
  cluster: Cluster,
  node: string,
  serving = cluster,
): Promise<StoreItems> {
  const keyring = keyrings.get(cluster) ?? new Keyring(createUnwrap(cluster.data))
  keyrings.set(cluster, keyring)
  const disk = {
    node,
    file: `${serving.paths.data}/vault.db`,
    shell: await serving.rootShell(node),
  }
  const omitted = listLargeKinds(cluster).map(({ keys }) => keys)
  const raw = new Map<string, Buffer>()

  /** Reads ranges of keys. Returns the last key if the response was cut. */
  async function readRanges(values: readonly Range[]): Promise<string | undefined> {
    const { items, isCut } = await readDisk<readonly [string, string]>(disk, { values })
    for (const [latin1, value] of items) {
      const key = toText(latin1)
      if (!omitted.some((keys) => keys.test(key))) raw.set(key, Buffer.from(value, 'base64'))
    }
    return isCut && items.at(-1)?.[0]
  }
  async function open(): Promise<Store> {
    await keyring.load(raw)
    return new Store([...raw.keys()], (key) => keyring.decrypt(key, raw.get(key)) ?? raw.get(key))
  }

  let last = await readRanges([{ after: '', last: END }])
  const isLarge = last !== undefined
  while (last !== undefined) {
    const key = last
    const bulk =
      omitted.flatMap((keys) => keys.exec(key)?.[0] ?? [])[0] ??
      (key.startsWith('logical/') ? findBulk(await open(), key) : undefined)
    last = await readRanges([{ after: bulk ? `${bulk}\xff` : key, last: END }])
  }
  const store = await open()
  // The skipped versions include those of the team's secrets.
  let missing = isLarge ? listMissingVersions(store) : []
  while (missing.length > 0) {
    const cut = await readRanges(missing.map((key) => ({ after: key.slice(0, -1), last: key })))
    missing = missing.filter((key) => cut !== undefined && key > cut)
  }
  return sortIntoParts(store, keyring.term)
}

const toText = (latin1: string): string => Buffer.from(latin1, 'latin1').toString()

/** Returns the prefix of a storage key if the entries below it are mostly those of the drill. */
function findBulk(store: Store, storageKey: string): string | undefined {
  const entry = store.entries.at(-1) as Entry
  if (entry.storageKey !== storageKey || locateMount(entry) !== 'secret/') return undefined
  if (entry.noun === 'version of a secret') return /^.*?\/versions\//.exec(storageKey)?.[0]
  const folder = entry.noun === 'metadata of a secret' && findDrillFolder(nameSecret(store, entry))
  if (!folder) return undefined
  // Each folder of the path has one encrypted segment, after `logical/ID/ID/metadata/`.
  const depth = 4 + folder.split('/').length - 2
  return `${storageKey.split('/').slice(0, depth).join('/')}/`
}

const listMissingVersions = (store: Store): readonly string[] =>
  store.entries
    .filter(({ noun }) => noun === 'metadata of a secret')
    .flatMap((entry) => listVersions(store, entry))
    .map(({ storageKey }) => storageKey)
    .filter((key) => store.read(key) === undefined)
    .sort()
