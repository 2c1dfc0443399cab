import { randomBytes } from 'node:crypto'
import { accessSync, constants, statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import { z } from 'zod'
import { health, ignoreStatus, VaultApi, VaultError } from '../cluster/vault/api.ts'
import { readVersion } from '../cluster/vault/products.ts'
import type { Sandbox } from '../drill/library/sandbox.ts'
import { formatBytes } from '../lib/bytes.ts'
import { getErrorMessage, isBug } from '../lib/error-message.ts'
import { type Endpoint, HttpClient, RequestFailed } from '../lib/http.ts'
import { createFolder, StorageFailed, store } from '../lib/storage.ts'
import { formatMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { getClusterEntry } from '../project/clusters.ts'
import { resolveObjective } from '../project/limits.ts'
import { failover, noLostWrites, rpo, rto, slo } from '../project/objective-factories.ts'
import type { Project } from '../project/project.ts'
import { listSlots } from '../project/slots.ts'
import type { Product } from '../spec/product.ts'
import type { Objective } from '../verdict/record/objectives.ts'
import { type Canary, openCanary } from './canary.ts'
import { resolveEndpoints, resolveNamespace } from './endpoints.ts'
import { readLeader } from './leader.ts'
import type { WatchPlan } from './record/plan.ts'
import { ignoreFailure, parseResponse, Token } from './token.ts'

/** A cluster, as the pre-flight of a watch has found it. */
export type Watched = {
  readonly address: string
  readonly endpoint: Endpoint
  readonly nodes: Readonly<Record<string, Endpoint>>
  readonly token: Token
  /** The API at `address`, without a token. */
  readonly api: VaultApi
  readonly product: Product
  readonly version: string
  readonly clusterId: string
  /** A new folder for the secrets of this watch. */
  readonly folder: KvPath
  readonly canary: Canary | undefined
  readonly objectives: readonly Objective[]
  /** Risks that do not prevent the watch. */
  readonly warnings: readonly string[]
  /** Set only for the sandbox: the folder in which its commands record their events. */
  readonly sandboxFolder?: string
  readonly sandbox?: Sandbox
}

/** What the operator has asked for. `out` is where the folder of the run is created. */
export type WatchRequest = Pick<WatchPlan['watch'], 'expects' | 'perSecond'> & {
  readonly forMs: number
  readonly out: string
}

/** `mount` includes the namespace, and ends with a slash. */
type KvPath = { readonly mount: string; readonly path: string }

/**
 * Checks beforehand everything that the verdict needs, because a manual drill is costly to repeat.
 * @throws {WrongInput} with the file, the line and a hint
 */
export async function preflight(
  name: string,
  project: Project,
  request: WatchRequest,
): Promise<Watched> {
  const { expects, perSecond, forMs } = request
  const entry = getClusterEntry(name, project)
  const { address, 'token-command': command } = entry
  const objectives = resolveObjectives(name, project, expects)
  checkOutput(request, Object.keys(entry.nodes).length)
  /** Runs `act`, and turns its error into a {@link WrongInput} that points to this project key. */
  const step = <T>(key: string | undefined, act: () => Promise<T>) =>
    act().catch((cause) => {
      if (isBug(cause)) throw cause
      const place = project.citeKey(['clusters', name, ...(key ? [key] : [])])
      throw new WrongInput(`${place}: ${getErrorMessage(cause)}${suggestSetting(cause)}`, { cause })
    })

  const { endpoint, nodes } = resolveEndpoints(name, project)
  const namespace = resolveNamespace(name, project)
  const api = new VaultApi(address, new HttpClient(endpoint))
  const server = await step('address', () => identify(api))
  const { clusterId } = server
  if (clusterId !== (entry['cluster-id'] ?? clusterId)) {
    const place = project.citeKey(['clusters', name, 'cluster-id'])
    throw new WrongInput(
      `${place}: ${address} reports the cluster ID ${clusterId}, which differs from cluster-id; correct the address, or update cluster-id if the cluster was rebuilt`,
    )
  }
  const source = { command, folder: dirname(project.file ?? '.') }
  const token = await step(undefined, () => Token.fetch(source))
  await step('nodes', async () => {
    checkAddresses(entry.nodes)
    await checkNodes(nodes, clusterId)
  })
  await step('address', () => checkWitness(api, nodes, expects))
  const tokenWarnings = await step(undefined, () => token.checkLifetime(api, forMs))

  const client = api.withToken(token.current)
  const folder = await step('path', () =>
    findMount(client, namespace, `${entry.path}/${nameFolder()}`),
  )
  const skewMs = await step('path', () => tryFolder(client, folder, forMs))
  const canary = await step('canary', async () => {
    if (entry.canary === undefined) return undefined
    const { mount, path } = await findMount(client, namespace, entry.canary)
    return openCanary(client, `${mount}metadata/${path}`, skewMs)
  })
  const isTooSlow = objectives.some(
    (each) => each.kind === 'recovery' && each.withinMs < 2000 / perSecond,
  )
  const { version: release = '' } = project.server
  const warnings = [
    ...tokenWarnings,
    isTooSlow && 'the probes are too far apart to show that the limit is met; raise --rate',
    /^\d/.test(release) &&
      server.version.split('+')[0] !== release &&
      `the cluster runs ${server.version}, and server.version is ${release}, so the audit report will not count this watch`,
    expects !== undefined &&
      Object.keys(nodes).length === 0 &&
      `without "nodes", the watch cannot see ${expects === 'failover' ? 'a crash of the leader' : 'an empty cluster'}, which the audit report needs for its general ${expects === 'failover' ? 'failover limit' : 'RTO and RPO'}`,
    expects === 'restore' &&
      !canary &&
      'without a "canary", only a backup that is taken during the watch can meet the RPO, or prove the RTO in the audit report',
  ].flatMap((warning) => warning || [])
  return { ...server, address, endpoint, nodes, token, api, folder, canary, objectives, warnings }
}

/** Names a new folder for the secrets of a watch. */
export const nameFolder = (): string => `watch-${randomBytes(4).toString('hex')}`

const KINDS: readonly Objective['kind'][] = ['recovery', 'rpo', 'no-lost-writes', 'latency']

/** Returns the objectives of a watch, with the limits of its cluster. */
export function listWatchObjectives(
  name: string,
  project: Project,
  expects: WatchRequest['expects'],
) {
  const listed = [
    expects === 'failover' ? failover() : rto(),
    expects === 'restore' ? rpo() : noLostWrites(),
    slo({ informational: true }), // the rate is too low for an SLO
  ]
  // Ignore the backup schedule, because a watch measures the age of the real backup.
  const backups = { ...project.backups, every: undefined }
  const sources = { project: { ...project, target: name, backups } }
  const objectives = listed
    .flatMap((each) => listSlots(each, sources))
    .map((slot) => resolveObjective(slot, sources))
  return objectives.filter(({ kind }) => KINDS.includes(kind))
}

function resolveObjectives(name: string, project: Project, expects: WatchRequest['expects']) {
  const objectives = listWatchObjectives(name, project, expects)
  // Only the first two objectives check that a drill took place, so neither may be informational.
  const optional = objectives.slice(0, 2).find(({ isInformational }) => isInformational)
  if (optional !== undefined) {
    throw new WrongInput(
      `${project.citeKey(['clusters', name])}: the objective "${optional.id}" is informational, but a watch must enforce it; add { target: ${name}, ${optional.id}: LIMIT } to objectives.overrides`,
    )
  }
  return objectives
}

/** The estimated size of a line in the history. A probe adds three lines, and a health check one. */
const LINE_BYTES = 400

/** @throws {StorageFailed} if the folder of the run cannot hold the record */
export function checkOutput({ out, forMs, perSecond }: WatchRequest, nodes: number): void {
  const neededBytes = (forMs / 1000) * (3 * perSecond + nodes) * LINE_BYTES
  try {
    createFolder(out)
    store(out, () => accessSync(out, constants.W_OK))
    const { bavail, bsize } = statfsSync(out)
    if (bavail * bsize < neededBytes)
      throw new StorageFailed(out, `the watch needs ${formatBytes(neededBytes)} of free disk space`)
  } catch (error) {
    throw error instanceof StorageFailed ? error.withHint('Name another folder with --out') : error
  }
}

/** Refuses a repeated address: the watch would not see the node that it lacks. */
function checkAddresses(nodes: Readonly<Record<string, string>>): void {
  const byOrigin = Map.groupBy(Object.entries(nodes), ([, address]) => new URL(address).origin)
  const same = [...byOrigin.values()].find(({ length }) => length > 1)?.map(([node]) => node)
  if (same) throw new Error(`${same.join(' and ')} have the same address; give each node its own`)
}

/** Refuses a node that is already down or in another cluster: it would look like a fault. */
async function checkNodes(nodes: Watched['nodes'], clusterId: string): Promise<void> {
  const leaders: string[] = []
  for (const [node, endpoint] of Object.entries(nodes)) {
    const api = new VaultApi(node, new HttpClient(endpoint, { keepAlive: false }))
    const found = await identify(api).catch((cause) => {
      throw new Error(
        `${node} does not serve; repair it, or remove it from "nodes": ${getErrorMessage(cause)}${suggestSetting(cause)}`,
        { cause },
      )
    })
    if (found.clusterId !== clusterId)
      throw new Error(`${node} belongs to another cluster, with the ID ${found.clusterId}`)
    if ((await health(api)) === 'leader') leaders.push(node)
  }
  if (leaders.length > 1)
    throw new Error(
      `${leaders.join(' and ')} each respond as the leader; give each node its own address`,
    )
}

async function checkWitness(
  api: VaultApi,
  nodes: Watched['nodes'],
  expects: WatchRequest['expects'],
) {
  const leader = await readLeader(api).catch(ignoreFailure)
  if (leader?.address || Object.keys(nodes).length > (expects === 'failover' ? 1 : 0)) return
  throw new Error(
    'sys/leader names no leader, so no server could confirm the drill; allow that path, or list all nodes in "nodes"',
  )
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
  if (error instanceof VaultError && error.status === 403)
    return '. The token must be valid, and needs the "default" policy and the policy in docs/guides/watch.md'
  if (!(error instanceof RequestFailed)) return ''
  const { code = '' } = error.cause as NodeJS.ErrnoException
  return `. ${HINTS.find(([pattern]) => pattern.test(code))?.[1]}`
}

const Id = z.string().regex(/^[0-9a-f-]{36}$/)
const Health = z.looseObject({
  version: z.string().catch('').transform(readVersion),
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
  options: z.object({ version: z.string().optional() }).nullish(),
})

/** Looks up the KV mount of a path. Vault allows that to any token with a capability on the path. */
async function findMount(api: VaultApi, namespace: string, path: string): Promise<KvPath> {
  const response = await api
    .call('GET', `${namespace}sys/internal/ui/mounts/${path}`)
    .catch((error) => {
      if (!(error instanceof VaultError && error.status === 403)) throw error
      throw new Error(
        'the token is invalid, or has no access to this mount, or the mount does not exist',
      )
    })
  const { data } = parseResponse(z.object({ data: Mount }), response, 'the lookup of the mount')
  // Otherwise the server would choose where the clients write.
  if (!path.startsWith(data.path))
    throw new Error(`${path} is not below the mount that the server names`)
  if (data.type !== 'kv' || data.options?.version !== '2') {
    throw new Error(`${data.path} is not a KV version 2 engine`)
  }
  return {
    mount: `${namespace}${data.path}`,
    path: path.slice(data.path.length),
  }
}

const Written = z.object({
  data: z.object({ created_time: z.coerce.date(), deletion_time: z.string().default('') }),
})

/**
 * Tests write access, and returns how far the server's clock is ahead, in milliseconds. It tries a
 * delete first, so that a token without that right leaves nothing behind.
 */
async function tryFolder(api: VaultApi, { mount, path }: KvPath, forMs: number): Promise<number> {
  const [data, metadata] = [`${mount}data/${path}/test`, `${mount}metadata/${path}/test`]
  const write = (cas: number) => api.call('POST', data, { body: { data: {}, options: { cas } } })
  try {
    await api.call('DELETE', metadata)
    try {
      await write(0)
      // Only the permission matters. A standby of OpenBao may not have the write yet.
      await api.call('GET', data).catch(ignoreStatus(404))
      const written = parseResponse(Written, await write(1), 'a write').data
      const livesMs = Date.parse(written.deletion_time) - written.created_time.getTime()
      if (livesMs < forMs) {
        throw new Error(
          `${mount} deletes each version after ${formatMs(livesMs)} (delete_version_after), which would look like lost writes; use another mount, or a shorter --for`,
        )
      }
      return written.created_time.getTime() - Date.now()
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
