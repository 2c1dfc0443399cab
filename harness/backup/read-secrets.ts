import { type VaultApi, VaultError } from '../cluster/vault/api.ts'
import type { SecretCounts, VaultMount } from './record/contents.ts'
import { ask, formatVaultErrors, list, PARALLEL } from './requests.ts'

/** A KV mount. `url` includes the namespace. `stored` is its number of secrets in the snapshot. */
export type Kv = { readonly url: string; readonly hasVersions: boolean; readonly stored: number }

/** The progress of reading one mount. */
type Tally = {
  readonly kv: Kv
  readonly counts: SecretCounts
  readonly names: string[]
  /** `PATH|VERSION` of each value that KV version 2 has returned. */
  readonly versions: string[]
  /** The number of folders that have not been listed yet. */
  open: number
  /** The first error of the server. */
  error?: VaultError
}

/** This many secrets of each mount are read first, so that the sample covers small mounts. */
const FIRST = 20

/**
 * Lists the secrets of KV mounts, and reads them in random order until the time is up.
 * @param budgetMs for all mounts. Reading gets at least half of it, even after a slow listing.
 * @returns the results and returned versions in the order of `mounts`, with `isSample` set if the time ran out
 * @throws {RequestFailed} when the server does not respond
 */
export async function readSecrets(
  api: VaultApi,
  mounts: readonly Kv[],
  budgetMs: number,
  signal?: AbortSignal,
) {
  const start = performance.now()
  const tallies = mounts.map((kv): Tally => {
    const none = { returned: 0, deleted: 0, destroyed: 0, unreadable: 0, denied: 0 }
    return { kv, counts: { stored: kv.stored, ...none }, names: [], versions: [], open: 1 }
  })
  const folders = tallies.map((tally) => ({ tally, folder: '' }))
  await drain(folders, start + budgetMs / 2, mounts.length, async ({ tally, folder }) => {
    signal?.throwIfAborted()
    for (const next of await listFolder(api, tally, folder)) folders.push({ tally, folder: next })
  })
  const byMount = tallies.map((tally) => shuffled(tally.names).map((name) => ({ tally, name })))
  const first = byMount.flatMap((all) => all.slice(0, FIRST))
  const secrets = byMount.flatMap((all) => all.slice(FIRST))
  const end = Math.max(start + budgetMs, performance.now() + budgetMs / 2)
  const read = ({ tally, name }: (typeof first)[number]) => {
    signal?.throwIfAborted()
    return readSecret(api, tally, name)
  }
  await drain(first, end, PARALLEL, read)
  await drain(secrets, end, 0, read)
  const isSample = folders.length + first.length + secrets.length > 0
  const versions = tallies.map((tally) => tally.versions)
  return { results: tallies.map(summarizeTally), versions, isSample }
}

/**
 * Takes items out of a queue at random, and works on several at once. The work may add items.
 * @param end the deadline, on the clock of `performance.now()`
 * @param atLeast the number of items to process regardless of the deadline
 */
async function drain<T>(
  queue: T[],
  end: number,
  atLeast: number,
  work: (item: T) => Promise<void>,
) {
  for (let taken = 0; queue.length > 0 && (taken < atLeast || performance.now() < end); ) {
    const batch = Array.from({ length: Math.min(PARALLEL, queue.length) }, () => takeRandom(queue))
    await Promise.all(batch.map(work))
    taken += batch.length
  }
}

function takeRandom<T>(items: T[]): T {
  const index = Math.floor(Math.random() * items.length)
  const item = items[index] as T
  items[index] = items.at(-1) as T
  items.pop()
  return item
}

function shuffled<T>(items: readonly T[]): readonly T[] {
  const rest = [...items]
  return items.map(() => takeRandom(rest))
}

/** Adds the secrets of a folder to the tally, and returns its folders. */
async function listFolder(api: VaultApi, tally: Tally, folder: string): Promise<readonly string[]> {
  const { url, hasVersions } = tally.kv
  try {
    const keys = await list(api, `${url}${hasVersions ? 'metadata/' : ''}${folder}`)
    const paths = keys.map((key) => `${folder}${key}`)
    for (const path of paths) if (!path.endsWith('/')) tally.names.push(path)
    const folders = paths.filter((path) => path.endsWith('/'))
    tally.open += folders.length - 1
    return folders
  } catch (error) {
    if (!(error instanceof VaultError)) throw error
    if (error.status !== 403) tally.error ??= error
    return []
  }
}

async function readSecret(api: VaultApi, tally: Tally, name: string): Promise<void> {
  const { url, hasVersions } = tally.kv
  try {
    type Read = { data?: unknown; metadata?: { version: number } }
    const data = await ask<Read>(api, `${url}${hasVersions ? 'data/' : ''}${name}`)
    const value = hasVersions ? data?.data : data
    tally.counts[value == null ? 'unreadable' : 'returned']++
    if (hasVersions && value != null) {
      tally.versions.push(`${decodeURIComponent(name)}|${data.metadata?.version}`)
    }
  } catch (error) {
    if (!(error instanceof VaultError)) throw error
    const outcome = classifyReadError(error, hasVersions)
    tally.counts[outcome]++
    if (outcome === 'unreadable') tally.error ??= error
  }
}

/** Classifies a failed read. For a deleted or destroyed secret, KV v2 sends 404 with metadata. */
function classifyReadError({ status, data }: VaultError, hasVersions: boolean) {
  if (status === 403) return 'denied'
  if (status !== 404 || !hasVersions) return 'unreadable'
  const { metadata } = (data ?? {}) as { metadata?: { destroyed: boolean } }
  return metadata?.destroyed === false ? 'deleted' : 'destroyed'
}

function summarizeTally({
  counts,
  names,
  open,
  error,
}: Tally): Pick<VaultMount, 'secrets' | 'probe'> {
  return {
    secrets: { ...counts, ...(open === 0 && { listed: names.length }) },
    ...(error && { probe: { outcome: 'failed', text: formatVaultErrors(error) } }),
  }
}
