import { readFileSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { DescribeKeyCommand, KMSClient } from '@aws-sdk/client-kms'
import {
  GetObjectCommand,
  HeadObjectCommand,
  paginateListObjectsV2,
  S3Client,
} from '@aws-sdk/client-s3'
import { Secret } from '../lib/secret.ts'
import { messageOf } from '../lib/until.ts'
import type { Source } from '../snapshot/unpack.ts'
import type { KmsAccess } from './isolated-server.ts'

/** Client settings for the user's AWS account: what works for the `aws` command works here. */
function settings() {
  // The command reads these, and the SDK does not.
  const { AWS_DEFAULT_REGION, AWS_DEFAULT_PROFILE, AWS_CA_BUNDLE } = process.env
  if (AWS_DEFAULT_REGION) process.env.AWS_REGION ||= AWS_DEFAULT_REGION
  if (AWS_DEFAULT_PROFILE) process.env.AWS_PROFILE ||= AWS_DEFAULT_PROFILE
  const ca = AWS_CA_BUNDLE ? { ca: readFileSync(AWS_CA_BUNDLE) } : {}
  return { maxAttempts: 2, requestHandler: { httpsAgent: { proxyEnv: process.env, ...ca } } }
}

/**
 * The files of `s3://bucket/prefix`, or the one with this name. `?versionId=` chooses an older
 * version of it.
 * @throws when they cannot be read, with the way out.
 */
export async function filesInBucket(url: string): Promise<readonly Source[]> {
  const [, Bucket, path = '', VersionId] =
    /^s3:\/\/([^/]+)\/?(.*?)(?:\?versionId=(.+))?$/.exec(url) ?? []
  const common = settings()
  const region = await new S3Client(common).config.region().catch(() => 'us-east-1')
  const client = new S3Client({
    ...common,
    region,
    followRegionRedirects: true,
    forcePathStyle: true, // S3-compatible stores seldom have a host name for each bucket
  })
  const source = (Key: string, modified: Date | undefined): Source => ({
    name: `s3://${Bucket}/${Key}`,
    at: Number(modified),
    open: async () =>
      (await client.send(new GetObjectCommand({ Bucket, Key, VersionId }))).Body as Readable,
  })
  try {
    if (path !== '' && !path.endsWith('/')) {
      const head = new HeadObjectCommand({ Bucket, Key: path, VersionId })
      const found = await client.send(head).catch((error) => {
        if (![403, 404].includes(error.$metadata?.httpStatusCode)) throw error
      })
      if (found) return [source(path, found.LastModified)]
    }
    const files: Source[] = []
    for await (const page of paginateListObjectsV2({ client }, { Bucket, Prefix: path })) {
      for (const { Key = '', LastModified } of page.Contents ?? []) {
        if (!Key.endsWith('/')) files.push(source(Key, LastModified))
      }
    }
    return files
  } catch (cause) {
    throw new Error(`${url} cannot be read: ${messageOf(cause)}. ${advice(`s3 ls ${url}`)}`, {
      cause,
    })
  }
}

const advice = (command: string): string =>
  `If "aws ${command}" works, run this first: eval "$(aws configure export-credentials --format env)"`

/** A first call shows where the KMS is. @throws when the key cannot be used, with the way out. */
export async function accessToKms(keyId: string): Promise<KmsAccess> {
  const [, region] = /^arn:[^:]+:kms:([^:]+)/.exec(keyId) ?? []
  const client = new KMSClient({ ...settings(), ...(region && { region }) })
  let endpoint = new URL('https://unknown')
  client.middlewareStack.add(
    (next) => (args) => {
      const { protocol, hostname, port } = args.request as URL
      endpoint = new URL(`${protocol}//${hostname}:${port ?? ''}`)
      return next(args)
    },
    { step: 'finalizeRequest' },
  )
  try {
    const { KeyMetadata } = await client.send(new DescribeKeyCommand({ KeyId: keyId }))
    if (KeyMetadata?.KeyState !== 'Enabled') throw new Error(`it is ${KeyMetadata?.KeyState}`)
  } catch (cause) {
    const command = `kms describe-key --key-id ${keyId}`
    throw new Error(
      `it needs the KMS key ${keyId}, which cannot be used: ${messageOf(cause)}. ${advice(command)}`,
      { cause },
    )
  }
  const { accessKeyId, secretAccessKey, sessionToken } = await client.config.credentials()
  return {
    keyId,
    region: await client.config.region(),
    endpoint,
    accessKeyId,
    secretAccessKey: new Secret(secretAccessKey),
    sessionToken: sessionToken ? new Secret(sessionToken) : undefined,
  }
}
