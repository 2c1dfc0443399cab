import { createWriteStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import type { Secret } from '../../harness/lib/secret.ts'
import { extendSnapshot, openSnapshot } from '../../harness/sandbox/synthetic/barrier.ts'
import {
  generateLeaseEntries,
  generateSecretEntries,
} from '../../harness/sandbox/synthetic/kinds.ts'
import { withShares } from '../../harness/sandbox/synthetic/seals.ts'
import type { Product } from '../../harness/spec/product.ts'
import { type OneServer, startOneServer } from './one-server.ts'

export type Ballast = {
  /** How many secrets `secret/`, a KV version 2, has in one folder. */
  readonly secrets: number
  /** Length of each secret's `value`; 200 unless given. */
  readonly bytesEach?: number
  readonly leases?: number
  readonly product?: Product
  /** Changes the server before the snapshot is saved. */
  readonly plant?: (server: OneServer) => Promise<unknown>
}

/**
 * Writes a large snapshot of a single server to `path`. Only a forced restore accepts the file.
 * @returns its only unseal key, and its root token
 */
export async function saveWithBallast(
  path: string,
  { product = 'vault', secrets, bytesEach = 200, leases = 0, plant }: Ballast,
): Promise<{ readonly share: Secret; readonly rootToken: Secret }> {
  await using server = await startOneServer({ product, keyShares: { shares: 1, threshold: 1 } })
  await server.enableKv2('secret')
  // The first write creates the mount's key and salt.
  await server.api.call('POST', 'secret/data/first', { body: { data: {} } })
  await server.api.call('DELETE', 'secret/metadata/first')
  const { data } = await server.api.call<{ data: { uuid: string } }>('GET', 'sys/mounts/secret')
  type Created = { auth: { accessor: string } }
  const body = { policies: ['default'], ttl: '700h' }
  const { auth } = await server.api.call<Created>('POST', 'auth/token/create-orphan', { body })
  await plant?.(server)
  await server.save(path)
  const opened = await openSnapshot(await readFile(path), withShares(server.shares))
  const wanted = { count: secrets, valueBytes: bytesEach, perFolder: secrets }
  function* generateEntries() {
    yield* generateSecretEntries(opened, data.uuid, wanted)
    yield* generateLeaseEntries(opened, auth.accessor, leases)
  }
  await inNewFolder(async (folder) => {
    const { content } = await extendSnapshot(opened, generateEntries(), folder)
    await pipeline(content, createWriteStream(path))
  })
  return { share: server.shares[0] as Secret, rootToken: server.rootToken }
}
