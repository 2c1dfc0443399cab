import { listKeys, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { pause } from '../lib/until.ts'
import { SESSION_ID } from './ssh/types.ts'
import type { KvPath } from './watch/preflight.ts'
import { ignoreFailure } from './watch/token.ts'

/** The key names that the clients create. The server's listing is validated against this. */
const KEY = /^\w[\w.-]*\/?$/
const MAX_FOLDERS = 100

const AT_ONCE = 4

/** Removes the secrets of one session, with their metadata. Returns how many there were. */
export async function removeSecrets(api: VaultApi, folder: KvPath, id: string): Promise<number> {
  const metadata = `${folder.mount}metadata/${folder.path}/`
  const folders = [`${id}/`]
  const secrets: string[] = []
  for (const parent of folders) {
    for (const key of await listKeys(api, `${metadata}${parent}`)) {
      if (!KEY.test(key) || folders.length > MAX_FOLDERS) {
        throw new Error(
          `${metadata}${id} has entries that no drill has written; remove that folder yourself`,
        )
      }
      const list = key.endsWith('/') ? folders : secrets
      list.push(`${parent}${key}`)
    }
  }
  const queue = secrets.values() // all workers share this iterator
  const removeEach = async () => {
    for (const secret of queue) await api.call('DELETE', `${metadata}${secret}`)
  }
  await Promise.all(Array.from({ length: AT_ONCE }, removeEach))
  return secrets.length
}

const HEARTBEAT_MS = 1000

const buildHeartbeatPath = ({ mount, path }: KvPath, id: string) =>
  `${mount}data/${path}/${id}/heartbeat`

/** Writes a heartbeat each second until `signal` aborts, so that `heal` leaves the secrets alone. */
export async function sendHeartbeats(
  api: VaultApi,
  folder: KvPath,
  id: string,
  signal: AbortSignal,
) {
  while (!signal.aborted) {
    // A partition may delay the write, so the heartbeat carries its own timestamp.
    const request = { body: { data: { at: Date.now() } }, withinMs: HEARTBEAT_MS }
    await api.call('POST', buildHeartbeatPath(folder, id), request).catch(ignoreFailure)
    await pause(HEARTBEAT_MS, signal).catch(() => {})
  }
}

/** Whether a session still sends heartbeats. Removing its secrets would look like lost writes. */
export async function isAlive(api: VaultApi, folder: KvPath, id: string): Promise<boolean> {
  type Secret = { readonly data: { readonly data: { readonly at: number } } }
  const since = Date.now() + HEARTBEAT_MS // a drill on another host has another clock
  await pause(5 * HEARTBEAT_MS)
  const secret = await api.call<Secret>('GET', buildHeartbeatPath(folder, id)).catch((error) => {
    if (!(error instanceof VaultError && error.status === 404)) throw error
  })
  return (secret?.data.data.at ?? 0) > since
}

/** Lists the sessions that have secrets below the folder, and ignores all other entries. */
export async function listSessions(
  api: VaultApi,
  { mount, path }: KvPath,
): Promise<readonly string[]> {
  const keys = await listKeys(api, `${mount}metadata/${path}/`)
  return keys
    .flatMap((key) => (key.endsWith('/') ? key.slice(0, -1) : []))
    .filter((id) => SESSION_ID.test(id))
}
