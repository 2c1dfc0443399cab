import { seconds } from '../lib/time.ts'
import type { Snapshot } from '../snapshot/snapshot.ts'
import { type VaultApi, VaultError } from '../vault/api.ts'
import { RestoreFailed } from './restore.ts'

/** What is mounted at a path. Only a KV has secrets. */
export type Mount = {
  readonly path: string
  readonly secrets?: {
    /** Their number in the snapshot. */
    readonly stored: number
    /** How many the server lists, and how many of these were read. Missing: permission denied. */
    readonly listed?: number
    readonly read?: number
  }
}

/** Limit for each mount: a large snapshot has too many secrets to read them all. */
const READ_MS = seconds(60)

/**
 * Reads the secrets of a restored server.
 * @returns `undefined` when the token may not see what is mounted.
 * @throws {RestoreFailed} for a secret that the server cannot decrypt
 */
export async function readSecrets(
  api: VaultApi,
  { mounts }: Snapshot,
): Promise<readonly Mount[] | undefined> {
  type Mounted = { uuid: string; type: string; options: { version?: string } | null }
  type Response = { data: Record<string, Mounted> }
  const response = await api.call<Response>('GET', 'sys/mounts').catch(ignoring(403))
  if (response === undefined) return undefined
  const found: Mount[] = []
  for (const [path, { uuid, type, options }] of Object.entries(response.data)) {
    if (/^(sys|identity|cubbyhole)\/$/.test(path)) continue
    if (type !== 'kv') {
      found.push({ path })
      continue
    }
    const inFile = mounts.find(({ id }) => id === uuid)
    const hasVersions = options?.version === '2'
    const stored = (hasVersions ? inFile?.secrets : inFile?.entries) ?? 0
    const counts = await readMount(api, path, hasVersions).catch(ignoring(403))
    found.push({ path, secrets: { stored, ...counts } })
  }
  // The server lists only what is in the namespace of the token.
  const ids = Object.values(response.data).map(({ uuid }) => uuid)
  const elsewhere = mounts.filter(({ id }) => !ids.includes(id))
  const stored = elsewhere.reduce((sum, { secrets }) => sum + secrets, 0)
  if (stored > 0) found.push({ path: `${stored} secrets in other namespaces`, secrets: { stored } })
  return found
}

/**
 * Compares what was read with what the snapshot has.
 * @param mounts missing: the token may not see them
 * @returns `hidden`: what the token may not read; `check`: missing when no secret could be read
 */
export function compareSecrets(mounts: readonly Mount[] | undefined) {
  const isHidden = ({ secrets }: Mount) => secrets !== undefined && secrets.listed === undefined
  const hidden = mounts?.filter(isHidden).map(({ path }) => path) ?? ['sys/mounts']
  const seen = mounts?.filter((mount) => !isHidden(mount)) ?? []
  const list = (describe: (secrets: NonNullable<Mount['secrets']>) => string) =>
    seen.map(({ path, secrets }) => (secrets ? `${path} ${describe(secrets)}` : path)).join(', ')
  const check = {
    expected: list(({ stored }) => `(${stored} secrets)`),
    found: list(({ listed = 0, read = 0 }) => {
      return `(${listed} secrets${read < listed ? `, of which ${read} were read` : ''})`
    }),
    holds: seen.every(({ secrets }) => secrets?.listed === secrets?.stored),
  }
  return { hidden, check: seen.some(({ secrets }) => secrets) ? check : undefined }
}

async function readMount(api: VaultApi, mount: string, hasVersions: boolean) {
  const [names, values] = hasVersions ? ['metadata/', 'data/'] : ['', '']
  const call = <T>(path: string) => api.call<T>('GET', `${mount}${path}`).catch(ignoring(404))
  const secrets: string[] = []
  const folders = ['']
  for (const folder of folders) {
    type List = { data: { keys: readonly string[] } }
    const list = await call<List>(`${names}${folder}?list=true`)
    for (const key of list?.data.keys ?? []) {
      const path = `${folder}${encodeURIComponent(key).replace(/%2F$/, '/')}`
      if (path.endsWith('/')) folders.push(path)
      else secrets.push(path)
    }
  }
  const from = performance.now()
  let read = 0
  while (read < secrets.length && performance.now() - from < READ_MS) {
    const some = secrets.slice(read, read + 32)
    // The newest version may be deleted: the server knows that, and has no value.
    await Promise.all(some.map((path) => call(`${values}${path}`))).catch((error) => {
      if (!(error instanceof VaultError) || error.status === 403) throw error
      throw new RestoreFailed(`a secret in ${mount} cannot be read: ${error.errors.join('; ')}`)
    })
    read += some.length
  }
  return { listed: secrets.length, read }
}

/** Turns a response with this status into `undefined`. */
const ignoring = (status: number) => (error: unknown) => {
  if (!(error instanceof VaultError) || error.status !== status) throw error
  return undefined
}
