import { randomBytes } from 'node:crypto'
import { dirname } from 'node:path'
import { type Endpoint, HttpClient } from '../lib/http.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { clusterEntryOf } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { readText } from '../project/yaml-file.ts'
import type { Product } from '../record/plan.ts'
import { VaultApi, VaultError } from '../vault/api.ts'
import { endpointOf, Token } from './access.ts'
import { Canary } from './canary.ts'

/** One of the user's clusters, and the token for it. */
export type Connection = {
  readonly address: string
  readonly endpoint: Endpoint
  readonly nodes: Readonly<Record<string, Endpoint>>
  readonly token: Token
  /** Through `address`, without a token. */
  readonly api: VaultApi
  readonly product: Product
  readonly version: string
  readonly clusterId: string
  /** Finds the mount of a path of the project file. */
  readonly locate: (path: string) => Promise<KvPath>
  /** Turns an error into a {@link WrongInput} with the line of this key of the entry. */
  readonly step: <T>(key: string | undefined, act: () => Promise<T>) => Promise<T>
}

/** A cluster as the pre-flight of a watch has found it. */
export type Watched = Connection & {
  /** A new folder for the secrets of this watch. */
  readonly folder: KvPath
  readonly canary: Canary | undefined
}

/** `mount` ends with a slash, and begins with its namespace. */
export type KvPath = { readonly mount: string; readonly mountId: string; readonly path: string }

/**
 * Identifies a cluster of the project, and fetches its token. It changes nothing.
 * @throws {WrongInput} with file, line and the way out
 */
export async function connect(name: string, project: Project): Promise<Connection> {
  const entry = clusterEntryOf(name, project)
  const { address, 'token-command': command, namespace } = entry
  const step: Connection['step'] = (key, act) =>
    act().catch((cause) => {
      if (isBug(cause)) throw cause
      const place = project.placeOf(['clusters', name, ...(key ? [key] : [])])
      throw new WrongInput(`${place}: ${messageOf(cause)}`, { cause })
    })
  const ca = entry.ca === undefined ? undefined : readText(entry.ca)
  const endpoint = endpointOf(address, ca)
  const api = new VaultApi(address, new HttpClient(endpoint))
  const { clusterId, ...server } = await step('address', () => identify(api))
  if (clusterId !== (entry['cluster-id'] ?? clusterId)) {
    const place = project.placeOf(['clusters', name, 'cluster-id'])
    throw new WrongInput(`${place}: ${address} is another cluster, with the ID ${clusterId}`)
  }
  const folder = dirname(project.file ?? '.')
  const token = await step(undefined, () => Token.fetch({ command, folder }))
  const prefix = namespace === undefined ? '' : `${namespace}/`
  const locate = (path: string) => findMount(api.withToken(token.current), prefix, path)
  const nodes = Object.entries(entry.nodes).map(([node, url]) => [node, endpointOf(url, ca)])
  const places = { address, endpoint, nodes: Object.fromEntries(nodes) }
  return { ...places, token, api, ...server, clusterId, locate, step }
}

/**
 * Checks that a watch can do all that it has to: write, read, and remove what it wrote.
 * @throws {WrongInput} with file, line and the way out
 */
export async function preflight(name: string, project: Project): Promise<Watched> {
  const entry = clusterEntryOf(name, project)
  const connection = await connect(name, project)
  const { step, locate, token } = connection
  const api = connection.api.withToken(token.current)
  const id = `watch-${randomBytes(4).toString('hex')}`
  const folder = await step('path', () => locate(`${entry.path}/${id}`))
  const skewMs = await step('path', () => tryFolder(api, folder))
  const canary = await step('canary', async () => {
    if (entry.canary === undefined) return undefined
    const { mount, path } = await locate(entry.canary)
    return Canary.open(api, `${mount}metadata/${path}`, skewMs)
  })
  return { ...connection, folder, canary }
}

async function identify(api: VaultApi) {
  type Health = { readonly version: string; readonly cluster_id?: string }
  const health = await api.call<Health | undefined>('GET', 'sys/health?standbyok=true')
  if (health?.cluster_id === undefined) throw new Error(`${api.name} is no Vault that serves`)
  const { version, cluster_id: clusterId } = health
  // OpenBao begins with version 2, and has no editions.
  const isVault = 'enterprise' in health || Number.parseInt(version, 10) < 2
  return { product: isVault ? ('vault' as const) : ('openbao' as const), version, clusterId }
}

/** Each token may ask for the mount of a path on which it has a capability. */
async function findMount(api: VaultApi, namespace: string, path: string): Promise<KvPath> {
  type Mount = { type: string; path: string; uuid: string; options: { version?: string } | null }
  const { data } = await api
    .call<{ data: Mount }>('GET', `${namespace}sys/internal/ui/mounts/${path}`)
    .catch((error) => {
      if (!(error instanceof VaultError && error.status === 403)) throw error
      throw new Error('the token is invalid, or has no access to this mount, or there is none')
    })
  if (data.type !== 'kv' || data.options?.version !== '2') {
    throw new Error(`${data.path} is no KV engine of version 2`)
  }
  return {
    mount: `${namespace}${data.path}`,
    mountId: data.uuid,
    path: path.slice(data.path.length),
  }
}

/** Returns the skew of the clocks. It removes first, so that a refusal leaves nothing behind. */
async function tryFolder(api: VaultApi, { mount, path }: KvPath): Promise<number> {
  const [data, metadata] = [`${mount}data/${path}/test`, `${mount}metadata/${path}/test`]
  type Written = { readonly data: { readonly created_time: string } }
  const write = (cas: number) =>
    api.call<Written>('POST', data, { body: { data: {}, options: { cas } } })
  try {
    await api.call('DELETE', metadata)
    try {
      await write(0)
      await api.call('GET', data)
      return Date.parse((await write(1)).data.created_time) - Date.now()
    } finally {
      await api.call('DELETE', metadata)
    }
  } catch (error) {
    if (!(error instanceof VaultError && error.status === 403)) throw error
    const all = `${path.replace(/[^/]+$/, '')}*`
    throw new Error(
      `the token needs this policy:\n  path "${mount}data/${all}" { capabilities = ["create", "read", "update"] }\n  path "${mount}metadata/${all}" { capabilities = ["delete"] }`,
    )
  }
}
