import type { Snapshot } from '../cluster/snapshot/snapshot.ts'
import { encodePath, listNamespaces, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import {
  BUILT_IN_ENGINE,
  type Mount,
  type MountTable,
  parseMounts,
} from '../cluster/vault/mounts.ts'
import { seconds } from '../lib/time.ts'
import { appendUpgradeHint } from '../sandbox/images/check-upgrade.ts'
import { probe } from './probes.ts'
import { type Kv, readSecrets } from './read-secrets.ts'
import type { Contents, MountProbe, VaultMount } from './record/contents.ts'
import { ask, formatVaultErrors, list } from './requests.ts'

/** A failure that may be specific to the test server, and so is reported as "not checked". */
export type Excuse = 'missing-plugin' | 'refused-policy'

type Options = {
  /** Without a token, only the cluster ID is read. */
  readonly hasToken: boolean
  readonly excuses?: readonly Excuse[]
  /** Keeps the outcome for each key and role, so that two readings can be compared. */
  readonly isCompared?: boolean
  /** The time limit for listing and reading all secrets. */
  readonly budgetMs?: number
  readonly signal?: AbortSignal
}

/**
 * Reads a restored server in all namespaces: reads the secrets, uses each other mount once, and lets
 * it parse the policies. Mounts that the token cannot see get their counts from the snapshot file.
 * @throws {RequestFailed} when the server does not respond
 */
export async function readContents(
  api: VaultApi,
  snapshot: Pick<Snapshot, 'mounts' | 'policies' | 'plugins'>,
  { hasToken, isCompared, excuses = [], budgetMs = seconds(60), signal }: Options,
): Promise<Contents> {
  const status = await api.call<{ cluster_id: string }>('GET', 'sys/seal-status')
  const namespaces = hasToken ? await listNamespaces(api, listPermitted) : []
  const tables = []
  for (const namespace of namespaces) tables.push(await listVisibleMounts(api, namespace))
  const listed = tables.flatMap(({ mounts }) => mounts)
  const inFile = new Map(snapshot.mounts.map((mount) => [mount.id, mount]))
  const describe = ({ id, namespace, path, type }: Mount) => {
    return { id, namespace, path, type, entries: inFile.get(id)?.entries ?? 0 }
  }

  const stores = listed.filter(({ isKv }) => isKv)
  const toKvMount = ({ id, url, hasVersions }: Mount): Kv => {
    const { entries = 0, items } = inFile.get(id) ?? {}
    return { url, hasVersions, stored: hasVersions ? (items?.secrets ?? 0) : entries }
  }
  const { results, isSample } = await readSecrets(api, stores.map(toKvMount), budgetMs, signal)
  const mounts: VaultMount[] = stores.map((mount, i) => ({ ...describe(mount), ...results[i] }))

  for (const mount of listed) {
    const { type, path, isKv } = mount
    if (isKv || BUILT_IN_ENGINE.test(type) || path === 'auth/token/') continue
    const found = await probe(api, mount, isCompared)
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
function unseen({ id, entries, items }: Snapshot['mounts'][number]): VaultMount {
  const { secrets: stored = 0 } = items
  const secrets = { stored, returned: 0, deleted: 0, destroyed: 0, unreadable: 0, denied: 0 }
  return { id, entries, ...(stored > 0 && { secrets }) }
}

const listPermitted = async (api: VaultApi, path: string): Promise<readonly string[]> =>
  (await list(api, path).catch(ignoreRefusal)) ?? []

async function listVisibleMounts(api: VaultApi, namespace: string) {
  const get = <T>(path: string) => ask<T>(api, `${namespace}sys/${path}`).catch(ignoreRefusal)
  const [engines, methods] = [await get<MountTable>('mounts'), await get<MountTable>('auth')]
  const isComplete = engines !== undefined && methods !== undefined
  // Fall back to the UI's endpoint, which lists the mounts that this token has access to.
  const own = isComplete
    ? undefined
    : await get<{ secret: MountTable; auth: MountTable }>('internal/ui/mounts')
  const mounts = parseMounts(namespace, engines ?? own?.secret, methods ?? own?.auth)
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
    const names = namespace ? await listPermitted(api, folder) : ofRoot.map(encodePath)
    for (const name of names.filter((each) => each !== 'root')) {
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
