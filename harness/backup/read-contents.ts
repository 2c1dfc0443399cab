import type { Snapshot } from '../cluster/snapshot/snapshot.ts'
import { type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { seconds } from '../lib/time.ts'
import { appendUpgradeHint } from '../sandbox/images/check-upgrade.ts'
import { ask, encodePath, formatVaultErrors, list, probe } from './probes.ts'
import { type Kv, readSecrets } from './read-secrets.ts'
import type { Contents, MountProbe, VaultMount } from './record/contents.ts'

/** A failure that may be specific to the test server, and so is reported as "not checked". */
export type Excuse = 'missing-plugin' | 'refused-policy'

type Options = {
  /** Without a token, only the cluster ID is read. */
  readonly hasToken: boolean
  readonly excuses?: readonly Excuse[]
  /** The time limit for listing and reading all secrets. */
  readonly budgetMs?: number
  readonly signal?: AbortSignal
}

/** A mount as the server lists it. `url` is its encoded path, including the namespace. */
type Listed = Readonly<Record<'id' | 'namespace' | 'path' | 'type' | 'url', string>> & {
  readonly hasVersions: boolean
}

/** The mount types that every server or namespace has by default. */
const BUILT_IN = /^(ns_)?(system|identity|cubbyhole|token|agent.registry)$/

/**
 * Reads a restored server in all namespaces: reads the secrets, uses each other mount once, and lets
 * it parse the policies. Mounts that the token cannot see get their counts from the snapshot file.
 * @throws {RequestFailed} when the server does not respond
 */
export async function readContents(
  api: VaultApi,
  snapshot: Pick<Snapshot, 'mounts' | 'policies' | 'plugins'>,
  { hasToken, excuses = [], budgetMs = seconds(60), signal }: Options,
): Promise<Contents> {
  const status = await api.call<{ cluster_id: string }>('GET', 'sys/seal-status')
  const namespaces = hasToken ? await listNamespaces(api) : []
  const tables = []
  for (const namespace of namespaces) tables.push(await listMounts(api, namespace))
  const listed = tables.flatMap(({ mounts }) => mounts)
  const inFile = new Map(snapshot.mounts.map((mount) => [mount.id, mount]))
  const describe = ({ id, namespace, path, type }: Listed) => {
    return { id, namespace, path, type, entries: inFile.get(id)?.entries ?? 0 }
  }

  const isKv = ({ type }: Listed) => type === 'kv' || type === 'generic'
  const stores = listed.filter(isKv)
  const toKvMount = ({ id, url, hasVersions }: Listed): Kv => {
    return { url, hasVersions, stored: inFile.get(id)?.[hasVersions ? 'secrets' : 'entries'] ?? 0 }
  }
  const { results, isSample } = await readSecrets(api, stores.map(toKvMount), budgetMs, signal)
  const mounts: VaultMount[] = stores.map((mount, i) => ({ ...describe(mount), ...results[i] }))

  for (const mount of listed.filter((each) => !isKv(each) && !BUILT_IN.test(each.type))) {
    const { url, path, type } = mount
    const found = await probe(api, url, path.startsWith('auth/') ? `auth/${type}` : type)
    const isExcused = excuses.includes('missing-plugin') || snapshot.plugins.includes(type)
    const missing: MountProbe = {
      outcome: isExcused ? 'unchecked' : 'failed',
      text: `this server has no plugin "${type}"`,
    }
    mounts.push({ ...describe(mount), probe: found === 'missing' ? missing : found })
  }

  const seen = new Set(listed.map(({ id }) => id))
  const policies = await parsePolicies(api, namespaces, snapshot.policies)
  return {
    clusterId: status.cluster_id,
    access: !hasToken ? 'none' : tables[0]?.isComplete ? 'mounts' : 'limited',
    mounts: [...mounts, ...snapshot.mounts.filter(({ id }) => !seen.has(id)).map(unseen)],
    isSample,
    policies: excuses.includes('refused-policy') ? { ...policies, refused: [] } : policies,
  }
}

/** Describes a mount from the snapshot file alone, which reveals secret counts only for KV v2. */
function unseen({ id, entries, secrets: stored }: Snapshot['mounts'][number]): VaultMount {
  const secrets = { stored, returned: 0, deleted: 0, destroyed: 0, unreadable: 0, denied: 0 }
  return { id, entries, ...(stored > 0 && { secrets }) }
}

/** Lists all namespaces: `''`, `team/`, `team/app/`. A server without the feature has only `''`. */
async function listNamespaces(api: VaultApi): Promise<readonly string[]> {
  const namespaces = ['']
  for (const parent of namespaces) {
    const children = (await list(api, `${parent}sys/namespaces`).catch(ignoreRefusal)) ?? []
    namespaces.push(...children.map((child) => `${parent}${child}`))
  }
  return namespaces
}

async function listMounts(api: VaultApi, namespace: string) {
  type Table = Record<string, { uuid: string; type: string; options: { version?: string } | null }>
  const get = <T>(path: string) => ask<T>(api, `${namespace}sys/${path}`).catch(ignoreRefusal)
  const [engines, methods] = [await get<Table>('mounts'), await get<Table>('auth')]
  const isComplete = engines !== undefined && methods !== undefined
  // Fall back to the UI's endpoint, which lists the mounts that this token has access to.
  const own = isComplete
    ? undefined
    : await get<{ secret: Table; auth: Table }>('internal/ui/mounts')
  const parseMountTable = (prefix: string, table: Table = {}) =>
    Object.entries(table).map(([name, { uuid: id, type, options }]): Listed => {
      const path = `${prefix}${name}`
      const url = `${namespace}${encodePath(path)}`
      return { id, namespace, path, type, url, hasVersions: options?.version === '2' }
    })
  const mounts = [
    ...parseMountTable('', engines ?? own?.secret),
    ...parseMountTable('auth/', methods ?? own?.auth),
  ]
  return { mounts, isComplete }
}

/**
 * Reads each policy, which makes the server parse it. An invalid policy breaks every token that has
 * it, and no other request with a root token would reveal that.
 * @param ofRoot the policies of the root namespace, from the snapshot file
 */
async function parsePolicies(
  api: VaultApi,
  namespaces: readonly string[],
  ofRoot: readonly string[],
): Promise<Contents['policies']> {
  const refused: { name: string; why: string }[] = []
  const policies = { stored: ofRoot.length, parsed: 0, refused }
  for (const namespace of namespaces) {
    const folder = `${namespace}sys/policies/acl`
    const names = namespace ? await list(api, folder).catch(ignoreRefusal) : ofRoot.map(encodePath)
    for (const name of names?.filter((each) => each !== 'root') ?? []) {
      if (namespace) policies.stored++
      try {
        await ask(api, `${folder}/${name}`)
        policies.parsed++
      } catch (error) {
        if (!(error instanceof VaultError)) throw error
        if (error.status === 403 || error.status === 404) continue
        refused.push({
          name: decodeURIComponent(namespace + name),
          why: appendUpgradeHint(formatVaultErrors(error)),
        })
      }
    }
  }
  return policies
}

/** Ignores an error response. The refused data then counts as not checked. */
function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof VaultError)) throw error
  return undefined
}
