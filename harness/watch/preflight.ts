import { randomBytes } from 'node:crypto'
import { dirname } from 'node:path'
import { z } from 'zod'
import { type Endpoint, HttpClient, RequestFailed } from '../lib/http.ts'
import { isBug, messageOf } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { clusterEntryOf } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import type { Product } from '../record/plan.ts'
import { VaultApi, VaultError } from '../vault/api.ts'
import { parseResponse, Token } from './access.ts'
import { Canary } from './canary.ts'
import { resolveEndpoints, resolveNamespace } from './endpoints.ts'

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
  const { address, 'token-command': command } = entry
  const step: Connection['step'] = (key, act) =>
    act().catch((cause) => {
      if (isBug(cause)) throw cause
      const place = project.placeOf(['clusters', name, ...(key ? [key] : [])])
      throw new WrongInput(`${place}: ${messageOf(cause)}${suggestSetting(cause)}`, { cause })
    })
  const { endpoint, nodes } = resolveEndpoints(name, project)
  const prefix = resolveNamespace(name, project)
  const api = new VaultApi(address, new HttpClient(endpoint))
  const { clusterId, ...server } = await step('address', () => identify(api))
  if (clusterId !== (entry['cluster-id'] ?? clusterId)) {
    const place = project.placeOf(['clusters', name, 'cluster-id'])
    throw new WrongInput(`${place}: ${address} is another cluster, with the ID ${clusterId}`)
  }
  const folder = dirname(project.file ?? '.')
  const token = await step(undefined, () => Token.fetch({ command, folder }))
  const locate = (path: string) => findMount(api.withToken(token.current), prefix, path)
  return { address, endpoint, nodes, token, api, ...server, clusterId, locate, step }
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

/** Hints for the error codes of Node and OpenSSL. The first match applies. */
const HINTS: readonly (readonly [code: RegExp, hint: string])[] = [
  [
    /ALERT|EPIPE|ECONNRESET/,
    'If the listener requires a client certificate, check VAULT_CLIENT_CERT and VAULT_CLIENT_KEY',
  ],
  [/ALTNAME/, "The server's certificate is for another name; set VAULT_TLS_SERVER_NAME"],
  [
    /CERT|VERIFY/,
    'The certificate of the server is not trusted; set "ca" or VAULT_CACERT. VAULT_SKIP_VERIFY is ignored',
  ],
  [
    /EPROTO|SSL/,
    'The TLS handshake failed; check the scheme, VAULT_CLIENT_CERT and VAULT_CLIENT_KEY',
  ],
  [/^/, 'Check the address, and the proxy in VAULT_PROXY_ADDR or HTTPS_PROXY'],
]

function suggestSetting(error: unknown): string {
  if (error instanceof VaultError && error.status < 400) {
    return '. Redirects are not followed; use the address of the active node or of a load balancer'
  }
  if (!(error instanceof RequestFailed)) return ''
  const { code = '' } = error.cause as NodeJS.ErrnoException
  return `. ${HINTS.find(([pattern]) => pattern.test(code))?.[1]}`
}

const Id = z.string().regex(/^[0-9a-f-]{36}$/)
const Health = z.looseObject({
  /** A listener with `redact_version` sends an empty version. */
  version: z
    .string()
    .regex(/^\d{1,4}\.\d{1,4}\.\d{1,4}([+-][\w.+-]{1,32})?$/)
    .catch('unknown'),
  cluster_id: Id,
})

async function identify(api: VaultApi) {
  const response = await api.call('GET', 'sys/health?standbyok=true&perfstandbyok=true')
  const health = parseResponse(Health, response, `sys/health of ${api.name}`)
  const { version, cluster_id: clusterId } = health
  // OpenBao begins with version 2, and has no editions.
  const isVault = 'enterprise' in health || Number.parseInt(version, 10) < 2
  return { product: isVault ? ('vault' as const) : ('openbao' as const), version, clusterId }
}

const Mount = z.object({
  type: z.string(),
  path: z.string().endsWith('/'),
  uuid: Id,
  options: z.object({ version: z.string().optional() }).nullish(),
})

/** Each token may ask for the mount of a path on which it has a capability. */
async function findMount(api: VaultApi, namespace: string, path: string): Promise<KvPath> {
  const response = await api
    .call('GET', `${namespace}sys/internal/ui/mounts/${path}`)
    .catch((error) => {
      if (!(error instanceof VaultError && error.status === 403)) throw error
      throw new Error('the token is invalid, or has no access to this mount, or there is none')
    })
  const { data } = parseResponse(z.object({ data: Mount }), response, 'the lookup of the mount')
  // Otherwise the server would choose where the clients write.
  if (!path.startsWith(data.path))
    throw new Error(`${path} is not below the mount that the server names`)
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
  const Written = z.object({ data: z.object({ created_time: z.coerce.date() }) })
  const write = (cas: number) => api.call('POST', data, { body: { data: {}, options: { cas } } })
  try {
    await api.call('DELETE', metadata)
    try {
      await write(0)
      await api.call('GET', data)
      return (
        parseResponse(Written, await write(1), 'a write').data.created_time.getTime() - Date.now()
      )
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
