import { createReadStream, createWriteStream } from 'node:fs'
import { join } from 'node:path'
import type { Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import type { HttpClient } from '../../lib/http.ts'
import type { Secret } from '../../lib/secret.ts'
import { minutes } from '../../lib/time.ts'
import { readSnapshot, type Snapshot } from './snapshot.ts'
import { inNewFolder } from './unpack.ts'

/**
 * Requests a snapshot from a server, and parses the response regardless of its HTTP status.
 * @throws {RequestFailed} if there is no complete response
 */
export const fetchSnapshot = (
  http: HttpClient,
  token: Secret,
): Promise<{ readonly status: number; readonly bytes: number; readonly snapshot: Snapshot }> =>
  inNewFolder(async (folder) => {
    const path = join(folder, 'snapshot')
    const into = createWriteStream(path)
    const sent = requestSnapshot(http, token, { into })
    const [{ status }] = await Promise.all([sent, finished(into)]).finally(() => into.destroy())
    const snapshot = await readSnapshot(createReadStream(path))
    return { status, bytes: into.bytesWritten, snapshot }
  })

/** Sends the request for a snapshot. Without `into`, the response holds it in memory. */
export const requestSnapshot = (http: HttpClient, token: Secret, target?: { into: Writable }) =>
  http.send({
    method: 'GET',
    path: '/v1/sys/storage/raft/snapshot',
    headers: { 'X-Vault-Token': token.reveal() },
    withinMs: minutes(5),
    ...target,
  })
