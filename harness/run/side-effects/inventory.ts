import { hash } from 'node:crypto'
import {
  KEY_SHARES_SECRET,
  kmsClient,
  REGION,
  REPLICA_REGION,
  s3Client,
  secretsClient,
} from '../../aws/aws.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { isBug, messageOf, NotYet } from '../../lib/until.ts'
import type { Part } from '../../record/changes.ts'
import { listNamespaces, type VaultApi } from '../../vault/api.ts'

/** Name → the settings that are compared. */
export type Items = Readonly<Record<string, Readonly<Record<string, unknown>>>>

/** Each part is in `items`, or `unread` says why it is not. */
export type Inventory = {
  readonly items: Readonly<Partial<Record<Part, Items>>>
  readonly unread: Readonly<Partial<Record<Part, string>>>
}

type Reader<Source> = (source: Source) => Promise<Items>

/** A restore takes these parts back to the state of its snapshot. */
export const IN_SNAPSHOT = {
  'audit-devices': (api) => readMounts(api, 'sys/audit'),
  policies: inEachNamespace(readPolicies),
  'secrets-engines': inEachNamespace((api, namespace) => readMounts(api, `${namespace}sys/mounts`)),
  'auth-methods': inEachNamespace((api, namespace) => readMounts(api, `${namespace}sys/auth`)),
  autopilot: readAutopilot,
} satisfies Partial<Record<Part, Reader<VaultApi>>>

const OF_LEADER = { ...IN_SNAPSHOT, 'raft-peers': readPeers }

const OF_ACCOUNT: Record<Exclude<Part, keyof typeof OF_LEADER>, Reader<Cluster>> = {
  backups: readBackups,
  buckets: readBuckets,
  'kms-keys': (cluster) => inEachRegion(cluster, readKeys),
  'kms-aliases': (cluster) => inEachRegion(cluster, readAliases),
  'key-shares': readKeyShares,
}

/** Reads all parts once, from the leader and from AWS. It changes nothing, and waits for nothing. */
export async function readInventory(cluster: Cluster): Promise<Inventory> {
  const items: Partial<Record<Part, Items>> = {}
  const unread: Partial<Record<Part, string>> = {}
  const readAll = <Source>(readers: Record<string, Reader<Source>>, source: Promise<Source>) =>
    Object.entries(readers).map(async ([part, read]) => {
      try {
        items[part as Part] = await read(await source)
      } catch (error) {
        if (isBug(error)) throw error
        unread[part as Part] = messageOf(error)
      }
    })
  const serving = cluster.can.regions?.serving() ?? Promise.resolve(cluster)
  await Promise.all([
    ...readAll(OF_LEADER, serving.then(leaderOf)),
    ...readAll(OF_ACCOUNT, Promise.resolve(cluster)),
  ])
  const region = await serving.catch(() => cluster)
  if (region !== cluster) region.close()
  return { items, unread }
}

/** Not the load balancer: a fault or a procedure may have closed it. */
async function leaderOf(cluster: Cluster): Promise<VaultApi> {
  const leaders = [...(await cluster.healths())].filter(([, health]) => health === 'leader')
  if (leaders.length !== 1) throw new NotYet(`${leaders.length} nodes report that they lead`)
  return cluster.vault(leaders[0]?.[0] ?? '')
}

/** Names in a namespace begin with it: `team/secret/`. */
function inEachNamespace(
  read: (api: VaultApi, namespace: string) => Promise<Items>,
): Reader<VaultApi> {
  return async (api) => {
    const items: Record<string, Items[string]> = {}
    for (const namespace of await listNamespaces(api)) {
      const own = await read(api, namespace)
      for (const [name, item] of Object.entries(own)) items[`${namespace}${name}`] = item
    }
    return items
  }
}

const get = async <Data>(api: VaultApi, path: string): Promise<Data> =>
  (await api.call<{ data: Data }>('GET', path)).data

const mapValues = <From, To>(record: Readonly<Record<string, From>>, map: (value: From) => To) =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, map(value)]))

type Mount = {
  readonly type: string
  readonly accessor?: string
  readonly options?: object | null
  readonly config?: object
}

/** Nobody can disable these engines, and a new release may add or tune them. */
const BUILT_IN = /^(ns_)?(system|identity|cubbyhole|agent[_-]registry)$/

/** A mount that was disabled and enabled again has lost its data. Only its accessor shows that. */
async function readMounts(api: VaultApi, path: string): Promise<Items> {
  const mounts = await get<Record<string, Mount> | null>(api, path)
  const ofUsers = Object.entries(mounts ?? {}).filter(([, { type }]) => !BUILT_IN.test(type))
  return mapValues(Object.fromEntries(ofUsers), ({ type, accessor, options, config }) => {
    return { type, accessor, ...options, ...config }
  })
}

async function readPolicies(api: VaultApi, namespace: string): Promise<Items> {
  const { keys } = await get<{ keys: string[] }>(api, `${namespace}sys/policies/acl?list=true`)
  const policies: Record<string, Items[string]> = {}
  // One at a time: a user may have hundreds, and clients are being measured.
  for (const name of keys.filter((each) => each !== 'root')) {
    const path = `${namespace}sys/policies/acl/${encodeURIComponent(name)}`
    const { policy } = await get<{ policy: string }>(api, path)
    policies[name] = { 'hash of text': hash('sha256', policy.trim()).slice(0, 12) }
  }
  return policies
}

async function readAutopilot(api: VaultApi): Promise<Items> {
  const settings = await get<Record<string, unknown>>(
    api,
    'sys/storage/raft/autopilot/configuration',
  )
  return mapValues(settings, (value) => ({ value }))
}

/** By address: a node without `node_id` gets a new ID with a new disk. */
async function readPeers(api: VaultApi): Promise<Items> {
  type Peers = { config: { servers: { address: string; voter: boolean }[] } }
  const { config } = await get<Peers>(api, 'sys/storage/raft/configuration')
  return Object.fromEntries(config.servers.map(({ address, voter }) => [address, { voter }]))
}

/** `BUCKET/KEY` of each object. Deleting the current version counts as removing it. */
async function readBackups({ data }: Cluster): Promise<Items> {
  const { ListBucketsCommand, paginateListObjectsV2 } = await import('@aws-sdk/client-s3')
  using client = await s3Client(data.awsUrl)
  const { Buckets = [] } = await client.send(new ListBucketsCommand({}))
  const objects: Record<string, Items[string]> = {}
  for (const { Name: Bucket } of Buckets) {
    for await (const { Contents = [] } of paginateListObjectsV2({ client }, { Bucket })) {
      for (const { Key, ETag, Size } of Contents)
        objects[`${Bucket}/${Key}`] = { bytes: Size, ETag }
    }
  }
  return objects
}

async function readBuckets({ data }: Cluster): Promise<Items> {
  const { GetBucketVersioningCommand, ListBucketsCommand } = await import('@aws-sdk/client-s3')
  using s3 = await s3Client(data.awsUrl)
  const { Buckets = [] } = await s3.send(new ListBucketsCommand({}))
  const buckets = Buckets.map(async ({ Name: Bucket = '' }) => {
    const { Status } = await s3.send(new GetBucketVersioningCommand({ Bucket }))
    return [Bucket, { versioning: Status }] as const
  })
  return Object.fromEntries(await Promise.all(buckets))
}

type Kms = Awaited<ReturnType<typeof kmsClient>>

/** Names in the second region end with it: `alias/vault-unseal (us-west-2)`. */
async function inEachRegion({ data }: Cluster, read: Reader<Kms>): Promise<Items> {
  const regions = data.options.secondRegion ? [REGION, REPLICA_REGION] : [REGION]
  const all = regions.map(async (region) => {
    using kms = await kmsClient(data.awsUrl, region)
    return Object.entries(await read(kms)).map(
      ([name, item]) => [region === REGION ? name : `${name} (${region})`, item] as const,
    )
  })
  return Object.fromEntries((await Promise.all(all)).flat())
}

async function readKeys(kms: Kms): Promise<Items> {
  const { DescribeKeyCommand, ListKeysCommand } = await import('@aws-sdk/client-kms')
  const { Keys = [] } = await kms.send(new ListKeysCommand({}))
  const keys = Keys.map(async ({ KeyId = '' }) => {
    const { KeyMetadata } = await kms.send(new DescribeKeyCommand({ KeyId }))
    // S3 creates its own key at the first upload with `--sse aws:kms`.
    const isOfAws = KeyMetadata?.Description?.startsWith('Default key that protects')
    return isOfAws ? [] : [[KeyId, { state: KeyMetadata?.KeyState }] as const]
  })
  return Object.fromEntries((await Promise.all(keys)).flat())
}

async function readAliases(kms: Kms): Promise<Items> {
  const { ListAliasesCommand } = await import('@aws-sdk/client-kms')
  const { Aliases = [] } = await kms.send(new ListAliasesCommand({}))
  return Object.fromEntries(
    Aliases.filter(({ AliasName }) => !AliasName?.startsWith('alias/aws/')).map(
      ({ AliasName = '', TargetKeyId }) => [AliasName, { key: TargetKeyId }],
    ),
  )
}

/** The version that each stage, such as `AWSCURRENT`, points to. No share is read. */
async function readKeyShares({ data }: Cluster): Promise<Items> {
  const { ListSecretsCommand } = await import('@aws-sdk/client-secrets-manager')
  using aws = await secretsClient(data.awsUrl)
  const { SecretList = [] } = await aws.send(new ListSecretsCommand({}))
  const secret = SecretList.find(
    ({ Name, DeletedDate }) => Name === KEY_SHARES_SECRET && !DeletedDate,
  )
  return Object.fromEntries(
    Object.entries(secret?.SecretVersionsToStages ?? {}).flatMap(([version, stages]) =>
      stages.map((stage) => [stage, { version }]),
    ),
  )
}
