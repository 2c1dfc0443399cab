import { fetchDirect } from '../../lib/http.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet, until } from '../../lib/until.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import { BACKUP_KEY, type SiteNames } from '../../spec/site-names.ts'
import type { ScriptRunner } from '../shell.ts'

/**
 * LocalStack provides the AWS services of a stack. Nothing here reads the user's profile or
 * environment, so no call can reach a real account.
 */
export const REGION = 'us-east-1'
export const AWS_PORT = 4566

/** LocalStack uses a 12-digit access key as the account ID, and ignores the secret. */
export const CREDENTIALS = { accessKeyId: '123456789012', secretAccessKey: 'test' }

/** The Secrets Manager secret that holds the key shares. Must match the runbook. */
export const KEY_SHARES_SECRET = 'vault-recovery-keys'

/** Returns the site's region, and the one for a failover. */
export function listRegionNames(names: SiteNames | undefined): readonly [string, string] {
  const region = names?.region ?? REGION
  return [region, region === 'us-west-2' ? REGION : 'us-west-2']
}

/** Lists the host names under which procedures reach the S3 of LocalStack. */
export const listS3Hosts = ({ s3Origins = [] }: Pick<SiteNames, 's3Origins'>): readonly string[] =>
  s3Origins.map((origin) => new URL(origin).hostname)

/** Returns the port of those hosts, which is the same for all of them. */
export function findS3Port({ s3Origins = [] }: Pick<SiteNames, 's3Origins'>): number | undefined {
  if (s3Origins[0] === undefined) return undefined
  const { port, protocol } = new URL(s3Origins[0])
  return Number(port) || (protocol === 'https:' ? 443 : 80)
}

/** Returns the alias of the KMS key that encrypts backups. */
export const getBackupKey = ({ backupKey = BACKUP_KEY }: SiteNames): string => backupKey

/** Returns the name of the replication bucket in the second region. S3 allows 63 characters. */
export const nameReplicaBucket = (bucket: string): string => `${bucket.slice(0, 60)}-dr`

const settings = (endpoint: string, region: string) => ({
  endpoint,
  region,
  credentials: CREDENTIALS,
  userAgentAppId: 'vault-drill', // log-requests.py leaves these requests out
  maxAttempts: 1,
  requestHandler: { requestTimeout: 10_000 },
})

/** Makes an SDK client disposable, so that `using` closes its connections. */
const makeDisposable = <Client extends { destroy(): void }>(client: Client): Client & Disposable =>
  Object.assign(client, { [Symbol.dispose]: () => client.destroy() })

/** Creates a KMS client for the URL `endpoint`. The SDK is imported lazily: that takes 0.2 s. */
export async function createKmsClient(endpoint: string, region = REGION) {
  const { KMS } = await import('@aws-sdk/client-kms')
  return makeDisposable(new KMS(settings(endpoint, region)))
}

export async function createS3Client(endpoint: string, region = REGION) {
  const { S3 } = await import('@aws-sdk/client-s3')
  return makeDisposable(
    new S3({
      ...settings(endpoint, region),
      forcePathStyle: true,
      // LocalStack responds only after it has stored the whole backup, which may be gigabytes.
      requestHandler: { requestTimeout: minutes(5) },
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    }),
  )
}

export async function createSecretsClient(endpoint: string, region = REGION) {
  const { SecretsManager } = await import('@aws-sdk/client-secrets-manager')
  return makeDisposable(new SecretsManager(settings(endpoint, region)))
}

/**
 * Waits until LocalStack's health endpoint responds at the URL `endpoint`. Colima forwards a
 * published port up to some seconds after the engine shows it (colima #71).
 * @throws {WaitTimeoutError} after 60 s
 */
export async function waitForAws(endpoint: string, signal?: AbortSignal): Promise<void> {
  const probe = async () => {
    const request = { withinMs: 10_000, signal }
    const { ok, status } = await fetchDirect(`${endpoint}/_localstack/health`, request)
    if (!ok) throw new NotYet(`its health endpoint returns ${status}`)
  }
  await until('LocalStack responds', probe, { withinMs: 60_000, signal })
}

/**
 * Creates the auto-unseal key, the backup key and the bucket. Returns the ID of the auto-unseal
 * key. A second region gets its own bucket, backup key and aliases, and a replica of the
 * auto-unseal key.
 */
export async function prepareAccount(
  endpoint: string,
  names: SiteNames,
  hasSecondRegion = false,
): Promise<string> {
  const [first, second] = listRegionNames(names)
  using kms = await createKmsClient(endpoint, first)
  const { KeyMetadata } = await kms.createKey({ MultiRegion: hasSecondRegion })
  const KeyId = KeyMetadata?.KeyId ?? ''
  const regions = [prepareRegion(endpoint, first, names, KeyId)]
  if (hasSecondRegion) {
    await kms.replicateKey({ KeyId, ReplicaRegion: second })
    const replica = { ...names, bucket: nameReplicaBucket(names.bucket) }
    regions.push(prepareRegion(endpoint, second, replica, KeyId))
  }
  await Promise.all(regions)
  return KeyId
}

async function prepareRegion(
  endpoint: string,
  region: string,
  { kmsAlias, bucket: Bucket, backupKey = BACKUP_KEY }: SiteNames,
  sealKey: string,
) {
  using kms = await createKmsClient(endpoint, region)
  using s3 = await createS3Client(endpoint, region)
  const { KeyMetadata } = await kms.createKey({})
  await kms.createAlias({ AliasName: kmsAlias, TargetKeyId: sealKey })
  if (backupKey !== kmsAlias)
    await kms.createAlias({ AliasName: backupKey, TargetKeyId: KeyMetadata?.KeyId })
  // S3 rejects us-east-1 as a location constraint.
  const LocationConstraint = region === REGION ? undefined : (region as 'us-west-2')
  await s3.createBucket({ Bucket, CreateBucketConfiguration: { LocationConstraint } })
  const VersioningConfiguration = { Status: 'Enabled' } as const
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration })
}

/** Deletes all versions of all objects. */
export async function emptyBucket(endpoint: string, bucket: string): Promise<void> {
  using s3 = await createS3Client(endpoint)
  const at = { Bucket: bucket }
  const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions(at)
  for (const { Key, VersionId } of [...Versions, ...DeleteMarkers]) {
    if (Key && VersionId) await s3.deleteObject({ ...at, Key, VersionId })
  }
}

// --- Route 53 ----------------------------------------------------------------------------------

type DnsRecord = {
  /** The fully qualified DNS name, with the trailing dot. */
  readonly name: string
  readonly ttl: number
  readonly address: string
}

export async function createZone(
  endpoint: string,
  domain: string,
  records: readonly DnsRecord[],
): Promise<void> {
  const zone = await callRoute53(
    endpoint,
    'hostedzone',
    `<CreateHostedZoneRequest xmlns="${XMLNS}"><Name>${domain}</Name><CallerReference>drill</CallerReference></CreateHostedZoneRequest>`,
  )
  const changes = records.map(
    ({ name, ttl, address }) =>
      `<Change><Action>UPSERT</Action><ResourceRecordSet><Name>${name}</Name><Type>A</Type><TTL>${ttl}</TTL><ResourceRecords><ResourceRecord><Value>${address}</Value></ResourceRecord></ResourceRecords></ResourceRecordSet></Change>`,
  )
  await callRoute53(
    endpoint,
    `hostedzone/${parseZoneId(zone)}/rrset/`,
    `<ChangeResourceRecordSetsRequest xmlns="${XMLNS}"><ChangeBatch><Changes>${changes.join('')}</Changes></ChangeBatch></ChangeResourceRecordSetsRequest>`,
  )
}

/** Returns the A records of the zone. LocalStack stores them but serves no DNS queries. */
export async function readZone(endpoint: string): Promise<readonly DnsRecord[]> {
  const id = parseZoneId(await callRoute53(endpoint, 'hostedzone'))
  const sets = (await callRoute53(endpoint, `hostedzone/${id}/rrset`)).split('<ResourceRecordSet>')
  return sets.flatMap((set) => {
    const value = (tag: string) => new RegExp(`<${tag}>([^<]*)<`).exec(set)?.[1] ?? ''
    if (value('Type') !== 'A') return []
    return [{ name: value('Name'), ttl: Number(value('TTL')), address: value('Value') }]
  })
}

const parseZoneId = (xml: string): string => /<Id>\/hostedzone\/(\w+)</.exec(xml)?.[1] ?? ''

const XMLNS = 'https://route53.amazonaws.com/doc/2013-04-01/'

async function callRoute53(endpoint: string, path: string, body?: string): Promise<string> {
  const scope = `${CREDENTIALS.accessKeyId}/20260101/${REGION}/route53/aws4_request`
  const response = await fetchDirect(`${endpoint}/2013-04-01/${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: {
      authorization: `AWS4-HMAC-SHA256 Credential=${scope}, SignedHeaders=host, Signature=unchecked`,
    },
    ...(body !== undefined && { body }),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`Route 53 returned ${response.status} for ${path}: ${text}`)
  return text
}

// --- containers --------------------------------------------------------------------------------

/** A request that Vault or AWS has logged. `name` is its operation and its resource. */
export type LoggedRequest = {
  readonly server: string
  /** Unix time on the cluster's hosts. */
  readonly atMs: number
  readonly name: string
  readonly isWrite: boolean
  readonly error?: string | undefined
  /** Vault's description of the caller's token. */
  readonly caller?: LoggedToken | undefined
}

/** A token in Vault's audit log. Its accessor is an HMAC, and the TTL is in seconds. */
export type LoggedToken = {
  readonly accessor?: string
  readonly policies?: readonly string[]
  readonly token_ttl?: number
  readonly token_issue_time?: string
  readonly metadata?: { readonly role_name?: string }
}

/** The initialization hook with which LocalStack logs requests. */
export const REQUEST_LOG_HOOK = {
  source: `${import.meta.dirname}/log-requests.py`,
  target: '/etc/localstack/init/ready.d/log-requests.py',
}

/** Returns the writes and the refused reads of all callers except the harness and the servers. */
export async function readAwsRequests(endpoint: string): Promise<readonly LoggedRequest[]> {
  const response = await fetchDirect(`${endpoint}/_drill/requests`)
  return ((await response.json()) as { requests: LoggedRequest[] }).requests
}

/**
 * Returns the environment variables of the LocalStack container.
 * @param port a further port on which it listens
 */
export const buildLocalStackEnvironment = ({ secondRegion }: ClusterOptions, port = AWS_PORT) => ({
  SERVICES: `kms,s3,secretsmanager,sts${secondRegion ? ',route53' : ''}`,
  EAGER_SERVICE_LOADING: '0',
  GATEWAY_LISTEN: [...new Set([AWS_PORT, port])].map((each) => `0.0.0.0:${each}`).join(),
  DISABLE_EVENTS: '1',
  SKIP_SSL_CERT_DOWNLOAD: '1',
  DNS_ADDRESS: '0',
  // Make LocalStack check that the KMS key of an S3 object exists, as AWS does.
  S3_SKIP_KMS_KEY_VALIDATION: '0',
  // A closed port keeps LocalStack from calling its vendor.
  API_ENDPOINT: 'http://127.0.0.1:9',
  ANALYTICS_API: 'http://127.0.0.1:9',
})

/**
 * Simulates an EC2 instance role. Returns the environment variables for a server and for the AWS
 * CLI, and a file from which `runbook/bin/aws` restores the CLI's variables.
 * @param host the host name of LocalStack
 */
export function buildInstanceRole(host: string, names: SiteNames) {
  const [first, second] = listRegionNames(names)
  const url = `http://${host}:${AWS_PORT}`
  const server = {
    AWS_KMS_ENDPOINT: url,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  }
  const cli = {
    AWS_ENDPOINT_URL: url,
    AWS_DEFAULT_REGION: first,
    DRILL_SECOND_REGION: second,
    ...server,
  }
  const content = Object.entries(cli)
    .map(([name, value]) => `export ${name}="\${${name}:-${value}}"\n`)
    .join('')
  return { server, cli, file: { path: '/opt/drill/role', content } }
}

/**
 * Calls LocalStack from a host that has Python.
 * @param address where that host reaches LocalStack
 * @returns the HTTP status line, or the name of the socket error
 */
export async function probeAws(host: ScriptRunner, address: string): Promise<string> {
  const code = `import socket
try:
    c = socket.create_connection(("${address}", ${AWS_PORT}), 2); c.settimeout(2)
    c.sendall(b"GET /_localstack/health HTTP/1.0\\r\\n\\r\\n")
    print(c.recv(200).decode().split("\\r\\n")[0] or "closed")
except OSError as error:
    print(type(error).__name__)`
  return (await host.script(`python3 -c '${code}'`)).trim()
}
