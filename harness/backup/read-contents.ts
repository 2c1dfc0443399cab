import type { Snapshot } from '../cluster/snapshot/snapshot.ts'
import { encodePath, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import {
  BUILT_IN_ENGINE,
  type Mount,
  type MountTable,
  parseMounts,
} from '../cluster/vault/mounts.ts'
import { createEntryNamer, describeEntry, type NamedEntry } from '../cluster/vault/storage-keys.ts'
import { markForeign } from '../lib/foreign-text.ts'
import type { Progress } from '../lib/progress.ts'
import { seconds } from '../lib/time.ts'
import { appendUpgradeHint } from '../sandbox/images/check-upgrade.ts'
import { findAlreadyRead, type ReadStore } from './already-read.ts'
import { findNamespaces } from './namespaces.ts'
import { probe } from './probes.ts'
import { mayReadStorage, readEntries } from './read-entries.ts'
import { type Kv, readSecrets } from './read-secrets.ts'
import type { Contents, MountProbe, VaultMount } from './record/contents.ts'
import { ask, formatVaultErrors, ignoreRefusal, list } from './requests.ts'

/** A failure that may be specific to the test server, and so is reported as "not checked". */
export type Excuse = 'missing-plugin' | 'refused-policy'

type Options = {
  /** The snapshot file. */
  readonly path: string
  /** Without a token, only the cluster ID is read. */
  readonly hasToken: boolean
  /** Reads as with a weaker token, so that a drill with much data keeps its time limit. */
  readonly skipsStorage?: boolean
  /** Leaves the audit devices enabled, because a procedure or another release uses the data next. */
  readonly keepsAudit?: boolean
  readonly excuses?: readonly Excuse[]
  /** Keeps the outcome for each user and role, so that two readings can be compared. */
  readonly isCompared?: boolean
  /** The time limit for listing and reading all secrets, if the token may not read the storage. */
  readonly budgetMs?: number
  readonly signal?: AbortSignal
  readonly progress?: Progress
}

/**
 * Reads a restored server in all namespaces: reads the secrets and all other entries, uses each key,
 * role and issuer, and lets it parse the policies. Mounts that the token cannot see get their counts
 * from the snapshot file.
 * @throws {RequestFailed} when the server does not respond
 */
export async function readContents(
  api: VaultApi,
  snapshot: Omit<Snapshot, 'seal'>,
  options: Options,
): Promise<Contents> {
  const { hasToken, isCompared, excuses = [], budgetMs = seconds(60), signal, progress } = options
  const status = await api.call<{ cluster_id: string }>('GET', 'sys/seal-status')
  const namespaces = await findNamespaces(hasToken ? api : undefined, snapshot.sealedNamespaces)
  const tables = []
  for (const namespace of namespaces.paths) tables.push(await listVisibleMounts(api, namespace))
  const listed = tables.flatMap(({ mounts }) => mounts)
  const hasStorage = hasToken && !options.skipsStorage && (await mayReadStorage(api))
  if (hasStorage && snapshot.inventory.others?.quotas) await liftRateLimits(api, listed)
  if (hasStorage && !options.keepsAudit) await disableAudit(api)
  const savedAt = Date.parse(snapshot.savedAt ?? '')
  const inFile = new Map(snapshot.mounts.map((mount) => [mount.id, mount]))
  const findFolder = ({ id }: { readonly id: string }) => inFile.get(id)?.folder ?? `logical/${id}/`
  const describe = ({ id, namespace, path, type }: Mount) => {
    return { id, namespace, path, type, entries: inFile.get(id)?.entries ?? 0 }
  }

  progress?.(() => 'reading the secrets')
  const stores = listed.filter(({ isKv }) => isKv)
  const toKvMount = ({ id, url, hasVersions }: Mount): Kv => {
    const { entries = 0, items } = inFile.get(id) ?? {}
    return { url, hasVersions, stored: hasVersions ? (items?.secrets ?? 0) : entries }
  }
  const limitMs = hasStorage ? Infinity : budgetMs
  const { results, versions, isSample } = await readSecrets(
    api,
    stores.map(toKvMount),
    limitMs,
    signal,
  )
  const mounts: VaultMount[] = stores.map((mount, i) => ({ ...describe(mount), ...results[i] }))

  const toReadStore = (mount: Mount, i: number): readonly [string, ReadStore] => [
    findFolder(mount),
    { ...results[i], hasVersions: mount.hasVersions, versions: versions[i] ?? [] },
  ]
  const nameEntry = createEntryNamer(listed, namespaces.open)
  const storage = !hasStorage
    ? undefined
    : await readEntries(api, {
        path: options.path,
        savedAt,
        wasRead: findAlreadyRead(api, new Map(stores.map(toReadStore))),
        authorities: new Set(listed.filter(({ type }) => type === 'pki').map(findFolder)),
        isSealed: namespaces.isSealed,
        describe: (key) => describeStored(nameEntry(key)),
        signal,
        progress: (read) => progress?.(() => `read ${read} of ${snapshot.size.entries} entries`),
      })

  if (storage && storage.entries.stored !== snapshot.size.entries) {
    throw new Error('the snapshot file has changed during the test')
  }

  progress?.(() => 'using the keys and roles')
  for (const mount of listed) {
    const { type, path, isKv } = mount
    if (isKv || BUILT_IN_ENGINE.test(type) || path === 'auth/token/') continue
    const folder = storage && findFolder(mount)
    const found = await probe(mount, { api, storage: folder, savedAt, isCompared, signal })
    const isExcused = excuses.includes('missing-plugin') || snapshot.plugins.includes(type)
    const missing: MountProbe = {
      outcome: isExcused ? 'unchecked' : 'failed',
      text: `this server has no plugin "${type}"`,
    }
    const expiries = storage?.expiries.get(findFolder(mount))
    mounts.push({ ...describe(mount), probe: found === 'missing' ? missing : found, expiries })
  }

  const seen = new Set(listed.map(({ id }) => id))
  for (const mount of snapshot.mounts.filter(({ id }) => !seen.has(id))) {
    const isSealed = tables[0]?.isComplete && namespaces.isSealed(mount.folder)
    mounts.push({ ...unseen(mount), ...(isSealed && { isSealed }) })
  }
  const policies = await parsePolicies(api, namespaces.paths, snapshot.policies)
  return {
    clusterId: status.cluster_id,
    access: !hasToken ? 'none' : tables[0]?.isComplete ? 'mounts' : 'limited',
    mounts,
    entries: storage?.entries,
    ...(namespaces.sealed.length > 0 && { sealedNamespaces: namespaces.sealed }),
    isSample,
    policies: excuses.includes('refused-policy') ? { ...policies, refused: [] } : policies,
  }
}

/** A snapshot restores its quotas too. This exempts the test's requests from them. */
async function liftRateLimits(api: VaultApi, mounts: readonly Mount[]): Promise<void> {
  const paths = mounts.flatMap(({ namespace, path }) => [path, `${namespace}${path}`])
  const body = { rate_limit_exempt_paths: [...new Set(paths)] }
  await ask(api, 'sys/quotas/config', body).catch(ignoreRefusal)
}

/** The devices have logged the first requests. Their log of all others would fill the memory. */
async function disableAudit(api: VaultApi): Promise<void> {
  const devices = await ask<MountTable>(api, 'sys/audit').catch(ignoreRefusal)
  for (const path of Object.keys(devices ?? {})) {
    await api.call('DELETE', `sys/audit/${encodePath(path)}`, SLOW).catch(ignoreRefusal)
  }
}

const SLOW = { withinMs: seconds(60) }

/** The mount and the kind of an entry may be recorded. Only the terminal shows its name. */
const describeStored = (entry: NamedEntry): string =>
  describeEntry({ ...entry, name: entry.name && markForeign(entry.name) })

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
