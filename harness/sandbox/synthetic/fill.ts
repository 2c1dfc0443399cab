import type { Readable } from 'node:stream'
import { CLIENT_PATH, type Cluster, type ClusterData } from '../../cluster/cluster.ts'
import { inNewFolder } from '../../cluster/snapshot/unpack.ts'
import { type VaultApi, VaultError } from '../../cluster/vault/api.ts'
import { products } from '../../cluster/vault/products.ts'
import { formatBytes } from '../../lib/bytes.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { hours, minutes, seconds } from '../../lib/time.ts'
import { findLastingProblem, NotYet, until, type Wait } from '../../lib/until.ts'
import { type Amounts, computeValueBytes, estimateLoadMs } from '../../spec/amounts.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { type Entry, extendSnapshot, openSnapshot, type Storage } from './barrier.ts'
import * as kinds from './kinds.ts'
import { createUnwrap, type SealData } from './seals.ts'

const SNAPSHOT = '/v1/sys/storage/raft/snapshot'
/** A secret that is written after the snapshot is saved. Once it is gone, the restore is complete. */
const MARKER = `${CLIENT_PATH}before-synthetic-data`

/**
 * Fills a new cluster with `options.synthetic`, if set: saves a snapshot, appends entries, and
 * restores it. That is about 20 times as fast as the API. Tokens and keys stay valid.
 * @throws if the server cannot read back each kind of data
 */
export async function fillCluster(
  data: SealData & Pick<ClusterData, 'product' | 'version' | 'rootToken'>,
  leader: VaultApi,
  signal?: AbortSignal,
): Promise<void> {
  const { product, version, options, rootToken } = data
  const { synthetic: amounts } = options
  if (amounts === undefined) return
  const root = leader.withToken(rootToken)
  const wait = { withinMs: minutes(1) + estimateLoadMs(amounts), signal }
  const headers = { 'X-Vault-Token': rootToken.reveal() }
  const refuse = (cause: unknown): never => {
    signal?.throwIfAborted()
    const release = `${products[product].title} ${version}`
    throw new Error(
      `${release} cannot be filled with synthetic data: ${getErrorMessage(cause)}. vault-drill may not know the storage format of this release: use another release, or remove "data" from the project file`,
      { cause },
    )
  }
  const generateEntries = await prepareEntries(root, amounts)
  const small = await root.http.send({ method: 'GET', path: SNAPSHOT, headers, ...wait })
  await root.call('POST', MARKER, { body: { data: {} } })
  const opened = await openSnapshot(small.body, createUnwrap(data)).catch(refuse)
  await inNewFolder(async (folder) => {
    const large = await extendSnapshot(opened, generateEntries(opened), folder, signal).catch(
      (error) => {
        if ((error as NodeJS.ErrnoException).syscall !== undefined) throw error
        return refuse(error)
      },
    )
    await upload(root, headers, large, wait)
  })
  await until('the synthetic data is loaded', () => checkGone(root, MARKER), {
    ...wait,
    everyMs: 250,
  })
  const problem = await findUnreadable(root, amounts, { ...READ_WAIT, signal })
  if (problem !== undefined) refuse(problem)
}

/** Creates a template secret and token, looks up the mounts, and returns a generator of entries. */
async function prepareEntries(root: VaultApi, amounts: Amounts) {
  const { secrets, leases, entities, leaseTtlMs = hours(768) } = amounts
  type Mounts = { readonly data: Readonly<Record<string, { uuid: string; accessor: string }>> }
  const { data: mounts } = await root.call<Mounts>('GET', 'sys/mounts')
  const { data: methods } = await root.call<Mounts>('GET', 'sys/auth')
  await root.call('POST', `${CLIENT_PATH}ready`, { body: { data: {} } })
  const { auth } = await root.call<{ auth: { accessor: string } }>(
    'POST',
    'auth/token/create-orphan',
    { body: { policies: ['default'], ttl: `${Math.ceil(leaseTtlMs / 1000)}s` } },
  )
  const getMountId = (path: string) => mounts[path]?.uuid ?? ''
  return function* (storage: Storage): Generator<Entry> {
    const wanted = { count: secrets, valueBytes: computeValueBytes(amounts) }
    const tokenMethod = methods['token/']?.accessor ?? ''
    yield* kinds.generateSecretEntries(storage, getMountId('secret/'), wanted)
    yield* kinds.generateEntityEntries(getMountId('identity/'), tokenMethod, entities)
    yield* kinds.generateLeaseEntries(storage, auth.accessor, leases)
  }
}

async function upload(
  { http }: VaultApi,
  headers: Readonly<Record<string, string>>,
  { content, bytes }: { readonly content: Readable; readonly bytes: number },
  wait: Wait,
): Promise<void> {
  try {
    const request = { method: 'POST', path: `${SNAPSHOT}-force`, headers }
    const { status, body } = await http.send({ ...request, body: content, ...wait })
    if (status > 299) throw new Error(String(body).trim())
  } catch (cause) {
    wait.signal?.throwIfAborted()
    throw new Error(
      `the upload of ${formatBytes(bytes)} of synthetic data has failed: ${getErrorMessage(cause)}. If the upload took too long or was too large, raise http_read_timeout, max_request_duration or max_request_size in the listener of server.config`,
      { cause },
    )
  } finally {
    content.destroy()
  }
}

async function checkGone(api: VaultApi, path: string): Promise<void> {
  try {
    await api.call('GET', path)
  } catch (error) {
    if (error instanceof VaultError && error.status === 404) return
    throw error
  }
  throw new NotYet('the server still has its old data')
}

/** Records whether the leader can still read a sample of the synthetic data, if there is any. */
export async function checkSyntheticData(
  cluster: Cluster,
  events: EventLog,
  signal: AbortSignal,
): Promise<void> {
  const { synthetic: amounts } = cluster.data.options
  if (amounts === undefined) return
  const root = cluster.vault(await cluster.waitForLeader(signal))
  const title = 'A sample of the synthetic data is read back'
  const hasLeases = amounts.leaseTtlMs === undefined
  const problem = await findUnreadable(root, amounts, { ...READ_WAIT, signal }, hasLeases)
  events.check({ id: 'synthetic-data', title }, 'yes', problem)
}

/** How many items of each kind are read, evenly spaced from the first to the last. */
const SAMPLE = 8

/** A leader that loads leases in the background may respond late. */
const READ_WAIT = { withinMs: seconds(10), everyMs: 500 }

/** Describes the first sampled item that cannot be read. @param wait applies to each item */
export async function findUnreadable(
  api: VaultApi,
  amounts: Amounts,
  wait: Wait,
  hasLeases = true,
): Promise<string | undefined> {
  const secrets = { count: amounts.secrets, valueBytes: computeValueBytes(amounts) }
  const readers = [
    ['secret', amounts.secrets, (i: number) => kinds.readSecret(api, i, secrets)],
    ['lease', hasLeases ? amounts.leases : 0, (i: number) => kinds.readLease(api, i)],
    ['entity', amounts.entities, (i: number) => kinds.readEntity(api, i)],
  ] as const
  for (const [kind, count, read] of readers.filter(([, count]) => count > 0)) {
    const numbers = Array.from({ length: SAMPLE }, (_, n) =>
      Math.round((n * (count - 1)) / (SAMPLE - 1)),
    )
    for (const i of new Set(numbers)) {
      const problem = await findLastingProblem(() => read(i), wait)
      if (problem !== undefined) return `${kind} ${i + 1} of ${count} cannot be read: ${problem}`
    }
  }
  return undefined
}
