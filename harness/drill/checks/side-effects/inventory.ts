import { randomUUID, X509Certificate } from 'node:crypto'
import {
  createKmsClient,
  createS3Client,
  createSecretsClient,
  type LoggedRequest,
} from '../../../cluster/aws/aws.ts'
import type { Cluster } from '../../../cluster/cluster.ts'
import { listRegions, nameRegion } from '../../../cluster/regions.ts'
import { inServingRegion } from '../../../cluster/serving-region.ts'
import {
  encodePath,
  listKeys,
  listNamespaces,
  type VaultApi,
  VaultError,
} from '../../../cluster/vault/api.ts'
import { canonicalSetting } from '../../../cluster/vault/canonical.ts'
import { listMounts } from '../../../cluster/vault/mounts.ts'
import { getErrorMessage, isBug } from '../../../lib/error-message.ts'
import { type Change, Part } from '../../../verdict/record/changes.ts'
import { walkUserSecrets } from '../../secrets/stored-secrets.ts'
import type { Items } from './inventory.decide.ts'
import * as decide from './inventory.decide.ts'
import { findLastingWrites, listWrittenSecrets } from './writes.decide.ts'

/** The cluster's inventory: the `items` of each readable part, and the error of each other part. */
export type Reading = {
  readonly items: Readonly<Partial<Record<Part, Items>>>
  readonly unread: Readonly<Partial<Record<Part, string>>>
  /** A hash of each KV secret. `items` has only those of `server.secrets`. */
  readonly values?: Items | undefined
  /** A hash of each role, user, quota and configuration of a mount, by its path, if they were asked for. */
  readonly settings?: Readonly<Record<string, string | undefined>> | undefined
}

/** The parts that come from the logged writes of procedures, and not from an inventory. */
const LOGGED_PARTS = ['settings', 'root-tokens'] as const
export const READ_PARTS = Part.options.filter((part) => !LOGGED_PARTS.some((it) => it === part))

type Reader<Source> = (source: Source, cluster: Cluster) => Promise<Items>

/** The parts of the inventory that a restore rolls back. */
export const IN_SNAPSHOT = {
  'audit-devices': async (api) => decide.mounts(await get(api, 'sys/audit')),
  policies: readPolicies,
  'secrets-engines': (api) => readMounts(api, false),
  'auth-methods': (api) => readMounts(api, true),
  secrets: readSecrets,
  entries: readEntries,
  autopilot: async (api) =>
    decide.autopilot(await get(api, 'sys/storage/raft/autopilot/configuration')),
} satisfies Partial<Record<Part, Reader<VaultApi>>>

const LEADER_READERS = {
  ...IN_SNAPSHOT,
  'raft-peers': async (api: VaultApi) =>
    decide.peers(await get(api, 'sys/storage/raft/configuration')),
}

type AwsPart = Exclude<Part, keyof typeof LEADER_READERS | (typeof LOGGED_PARTS)[number]>

const AWS_READERS: Record<AwsPart, Reader<Cluster>> = {
  backups: readBackups,
  buckets: readBuckets,
  'kms-keys': (cluster) => inEachRegion(cluster, readKeys),
  'kms-aliases': (cluster) => inEachRegion(cluster, readAliases),
  'key-shares': readKeyShares,
}

/**
 * Reads all parts from the leader and from AWS, without retries.
 * @param withSettings whether to read the values that tell a write from a change
 */
export async function readInventory(cluster: Cluster, withSettings = false): Promise<Reading> {
  const items: Partial<Record<Part, Items>> = {}
  const unread: Partial<Record<Part, string>> = {}
  const readAll = <Source>(readers: Record<string, Reader<Source>>, source: Promise<Source>) =>
    Object.entries(readers).map(async ([part, read]) => {
      try {
        items[part as Part] = await read(await source, cluster)
      } catch (error) {
        if (isBug(error)) throw error
        unread[part as Part] = getErrorMessage(error)
      }
    })
  const serving = cluster.can.regions?.serving() ?? Promise.resolve(cluster)
  const leader = serving.then(connectToLeader)
  await Promise.all([
    ...readAll(LEADER_READERS, leader),
    ...readAll(AWS_READERS, Promise.resolve(cluster)),
  ])
  // Without these values, each write counts as a change.
  const settings = withSettings
    ? await leader.then((api) => readSettings(api, items)).catch(() => undefined)
    : undefined
  const region = await serving.catch(() => cluster)
  if (region !== cluster) region.close()
  const { secrets: values } = items
  if (values) items.secrets = keepSeededValues(values, cluster)
  return { items, unread, values, settings }
}

const QUOTAS = 'sys/quotas/rate-limit'

async function readSettings(api: VaultApi, { entries = {} }: Reading['items']) {
  const mounts = (await listMounts(api)).filter(
    ({ collection, hasVersions }) => collection !== undefined || hasVersions,
  )
  const quotas = (await listKeys(api, QUOTAS)).map((name) => `${QUOTAS}/${name}`)
  const settings: Record<string, string | undefined> = {}
  for (const path of [
    ...Object.keys(entries),
    ...quotas,
    ...mounts.map(({ url }) => `${url}config`),
  ]) {
    settings[path] = await hashSetting(api, path)
  }
  return settings
}

/** Returns a hash of what a path holds, or `undefined` if it holds nothing or cannot be read. */
async function hashSetting(api: VaultApi, path: string): Promise<string | undefined> {
  const response = await api.call<{ data?: unknown } | undefined>('GET', path).catch((error) => {
    if (!(error instanceof VaultError) || error.status >= 500) throw error
    // A quota hides the value, so it must equal no other.
    return error.status === 429 ? { data: randomUUID() } : undefined
  })
  return response?.data
    ? decide.secret(canonicalSetting(response.data))['hash of value']
    : undefined
}

/**
 * Finds the lasting changes among the requests of procedures, and each secret that they have written.
 * @param earlier the readings from before those procedures
 */
export function readLastingWrites(
  cluster: Cluster,
  requests: readonly LoggedRequest[],
  earlier: readonly Reading[],
): Promise<readonly Change[]> {
  return inServingRegion(cluster, async (serving) => {
    const api = await connectToLeader(serving)
    const kvMounts = (await listMounts(api)).filter(({ isKv }) => isKv)
    const settings = await findLastingWrites(requests, {
      kvMounts: kvMounts.map(({ name }) => name),
      entries: earlier.flatMap(({ items }) => Object.keys(items.entries ?? {})),
      read: (path) => hashSetting(api, encodePath(path)),
      listEarlier: (path) => earlier.flatMap(({ settings }) => settings?.[path] ?? []),
    })
    return [...settings, ...listWrittenSecrets(requests, kvMounts)]
  })
}

/** Returns the leader's own API, because a fault or a procedure may have closed the balancer. */
const connectToLeader = async (cluster: Cluster): Promise<VaultApi> =>
  cluster.vault(decide.onlyLeader(await cluster.healths()))

const get = async <Data>(api: VaultApi, path: string): Promise<Data> =>
  (await api.call<{ data: Data }>('GET', path)).data

async function readMounts(api: VaultApi, isAuth: boolean): Promise<Items> {
  const mounts = (await listMounts(api)).filter(({ path }) => path.startsWith('auth/') === isAuth)
  return decide.mounts(Object.fromEntries(mounts.map(({ name, settings }) => [name, settings])))
}

async function readPolicies(api: VaultApi): Promise<Items> {
  const policies: Items = {}
  // Reads sequentially, because hundreds of parallel requests would slow the measured clients.
  for (const namespace of await listNamespaces(api)) {
    const folder = `${namespace}sys/policies/acl`
    for (const name of (await listKeys(api, folder)).filter((each) => each !== 'root')) {
      const { policy } = await get<{ policy: string }>(api, `${folder}/${encodeURIComponent(name)}`)
      policies[`${namespace}${name}`] = decide.policy(policy)
    }
  }
  return policies
}

async function readSecrets(api: VaultApi): Promise<Items> {
  const secrets = await Array.fromAsync(walkUserSecrets(api))
  return Object.fromEntries(secrets.map(([path, value]) => [path, decide.secret(value)]))
}

/** Applications may write other secrets, so only a logged write of a procedure counts for them. */
function keepSeededValues(values: Items, { data }: Cluster): Items {
  const seeded = data.options.secrets?.paths
  return Object.fromEntries(
    Object.entries(values).map(([path, value]) => [path, seeded?.includes(path) ? value : {}]),
  )
}

/** What else must not be lost, by mount type. */
const OTHER_FOLDERS: Readonly<Record<string, readonly string[]>> = {
  pki: ['issuers', 'keys'],
  database: ['config', 'static-roles'],
}

/** Lists the keys, roles, users and groups of all mounts, such as `transit/keys/orders`. */
async function readEntries(api: VaultApi): Promise<Items> {
  const entries: Items = {}
  for (const { url, type, collection } of await listMounts(api)) {
    if (collection === undefined) continue
    for (const folder of [collection.folder, ...(OTHER_FOLDERS[type] ?? [])]) {
      for (const name of await listKeys(api, `${url}${folder}`)) {
        const known = type === 'pki' ? await namePkiItem(api, url, folder, name) : name
        const path = `${url}${folder}/${known}`
        entries[path] = type === 'transit' ? decide.transitKey(await get(api, path)) : {}
      }
    }
  }
  return entries
}

/** An import gives an issuer or a key a new ID, so what its certificate shows identifies it. */
async function namePkiItem(api: VaultApi, url: string, folder: string, id: string) {
  if (folder === 'issuers') {
    const { certificate } = await get<{ certificate: string }>(api, `${url}issuer/${id}`)
    return new X509Certificate(certificate).serialNumber
  }
  if (folder !== 'keys') return id
  return (await get<{ subject_key_id?: string }>(api, `${url}key/${id}`)).subject_key_id ?? id
}

/** Lists all objects as `BUCKET/KEY`. An object whose current version is deleted is absent. */
async function readBackups({ data }: Cluster): Promise<Items> {
  const { paginateListObjectsV2 } = await import('@aws-sdk/client-s3')
  using client = await createS3Client(data.awsUrl)
  const { Buckets = [] } = await client.listBuckets({})
  const objects: Items = {}
  for (const { Name: Bucket } of Buckets) {
    for await (const { Contents = [] } of paginateListObjectsV2({ client }, { Bucket })) {
      for (const { Key, ETag, Size } of Contents)
        objects[`${Bucket}/${Key}`] = { bytes: Size, ETag }
    }
  }
  return objects
}

async function readBuckets({ data }: Cluster): Promise<Items> {
  using s3 = await createS3Client(data.awsUrl)
  const { Buckets = [] } = await s3.listBuckets({})
  const buckets = Buckets.map(async ({ Name: Bucket = '' }) => {
    const { Status } = await s3.getBucketVersioning({ Bucket })
    return [Bucket, { versioning: Status }] as const
  })
  return Object.fromEntries(await Promise.all(buckets))
}

type Kms = Awaited<ReturnType<typeof createKmsClient>>

/** Reads each region. The second region's items get a suffix: `alias/vault-unseal (us-west-2)`. */
async function inEachRegion({ data }: Cluster, read: (kms: Kms) => Promise<Items>): Promise<Items> {
  const regions = listRegions(data.options.secondRegion).map((each) =>
    nameRegion(each, data.options.names),
  )
  const all = regions.map(async (region) => {
    using kms = await createKmsClient(data.awsUrl, region)
    return Object.entries(await read(kms)).map(
      ([name, item]) => [region === regions[0] ? name : `${name} (${region})`, item] as const,
    )
  })
  return Object.fromEntries((await Promise.all(all)).flat())
}

async function readKeys(kms: Kms): Promise<Items> {
  const { Keys = [] } = await kms.listKeys({})
  const keys = Keys.map(async ({ KeyId = '' }) => {
    const { KeyMetadata } = await kms.describeKey({ KeyId })
    return { ...KeyMetadata, KeyId }
  })
  return decide.kmsKeys(await Promise.all(keys))
}

async function readAliases(kms: Kms): Promise<Items> {
  const { Aliases = [] } = await kms.listAliases({})
  return decide.kmsAliases(Aliases)
}

async function readKeyShares({ data }: Cluster): Promise<Items> {
  using aws = await createSecretsClient(data.awsUrl, data.options.names?.region)
  const { SecretList = [] } = await aws.listSecrets({})
  return decide.keyShares(SecretList)
}
